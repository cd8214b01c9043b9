package natsstore

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/internal/testkit/advice"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// warningAbout returns the warning of b that starts with topic, or "" if there is none.
func warningAbout(t *testing.T, b storekit.Backend, topic string) string {
	t.Helper()
	d, err := b.Describe(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}

	for _, warning := range d.Warnings {
		if strings.HasPrefix(warning, topic) {
			return warning
		}
	}
	return ""
}

// followCommands copies the commands that end a logged message, and passes them through a shell. The
// tests lack the program nats, so followCommands applies the arguments itself.
func followCommands(t *testing.T, js jetstream.JetStream, message string) {
	t.Helper()
	line := advice.Copy(t, errors.New(message), "nats stream ")
	out, err := exec.Command("sh", "-c", `nats() { echo "$@"; }; `+line).Output()
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}

	for command := range strings.Lines(string(out)) {
		args := strings.Fields(command)
		switch {
		case len(args) == 3 && args[1] == "rm":
			if err := js.DeleteStream(t.Context(), args[2]); err != nil {
				testerr.Fatal(t, err)
			}
		case len(args) == 4 && args[1] == "edit":
			replicas, err := strconv.Atoi(strings.TrimPrefix(args[3], "--replicas="))
			if err != nil {
				t.Fatalf("unknown flag in nats %s", command)
			}
			editStream(t, js, args[2], func(c *jetstream.StreamConfig) { c.Replicas = replicas })
		default:
			t.Fatalf("unknown command: nats %s", command)
		}
	}
}

// TestReplicasRemedy follows the warning about a single replica while an instance is running.
func TestReplicasRemedy(t *testing.T) {
	if testing.Short() {
		t.Skip("long: a cluster of three")
	}
	t.Parallel()
	url := startCluster(t, "")[0].url
	js := admin(t, url)

	for strategy, roles := range map[string][]string{strategyClaims: {roleClaims, roleHistory}, strategyLease: {roleLease}} {
		t.Run(strategy, func(t *testing.T) {
			o := map[string]any{"url": url, "strategy": strategy, "namespace": strategy, "replicas": 1, "callTimeout": "5s"}
			running := openAny(t, o)

			daily := dueClaim("daily", "a")
			won := await.Answer(t, running.Claim, daily)
			await.Answer(t, running.Finish, finishOf(daily, won.Token, store.OutcomeSuccess))
			if strategy == strategyLease {
				await.Answer(t, running.(store.Pauser).Pause, store.PauseRequest{Job: "paused", Until: store.Forever, By: "ann"})
			}

			followCommands(t, js, warningAbout(t, running, "replicas:"))
			o["replicas"] = 3
			restarted := openAny(t, o)

			for name, b := range map[string]storekit.Backend{"running": running, "restarted": restarted} {
				daily.ID = store.NewClaimID()
				if a := await.Answer(t, b.Claim, daily); a.Verdict != store.VerdictFinished {
					t.Errorf("%s instance: Verdict = %v for the slot that has run, want finished", name, a.Verdict)
				}
				if a := await.Answer(t, b.Claim, dueClaim(name, "a")); a.Verdict != store.VerdictWon {
					t.Errorf("%s instance: Verdict = %v for a new slot, want won", name, a.Verdict)
				}
			}

			if strategy == strategyLease {
				a := await.Answer(t, restarted.(store.JobsRecaller).Jobs, store.JobsRequest{Jobs: []string{"paused"}, Limit: 1})
				if len(a.Jobs) != 1 || a.Jobs[0].Pause.Until != store.Forever {
					t.Errorf("Jobs = %+v, want the paused job with its pause", a.Jobs)
				}
			}

			if warning := warningAbout(t, restarted, "replicas:"); warning != "" {
				t.Errorf("the warning remains: %s", warning)
			}
			for _, role := range roles {
				name := "anarchon_" + strategy + "_" + role
				await.Within(t, "three current replicas of "+name, time.Minute, func() bool { return currentReplicas(t, js, name) == 3 })
			}
		})
	}
}

// currentReplicas returns how many servers hold all of a stream, or 0 if the stream has no leader.
func currentReplicas(t *testing.T, js jetstream.JetStream, name string) int {
	s, err := js.Stream(t.Context(), name)
	if err != nil || s.CachedInfo().Cluster.Leader == "" {
		return 0
	}

	count := 1
	for _, follower := range s.CachedInfo().Cluster.Replicas {
		if follower.Current {
			count++
		}
	}
	return count
}

func TestFileStorageRemedy(t *testing.T) {
	o := options(t)
	o["storage"] = "memory"
	b := openAny(t, o)
	warning := warningAbout(t, b, "storage:")
	backendtest.WantWords(t, warning, []string{"stop all instances for duplicateWindow (5m)"})

	// The refusal must not advise an edit, which NATS would reject.
	o["storage"] = "file"
	_, err := tryAny(t, o)
	backendtest.WantWords(t, fmt.Sprint(err), []string{"Set storage to memory", moveAdvice}, "nats stream edit")

	b.Close(t.Context())
	followCommands(t, admin(t, shared.URL(t)), warning)
	if warning := warningAbout(t, openAny(t, o), "storage:"); warning != "" {
		t.Errorf("the warning remains: %s", warning)
	}
}

// An instance with the wrong subjectPrefix gets the right one, and no advice to edit the stream
// that the other instances use.
func TestSubjectPrefixRemedy(t *testing.T) {
	for _, strategy := range strategies {
		o := options(t)
		o["strategy"] = strategy
		o["subjectPrefix"] = "shop.cron"
		openAny(t, o)

		o["subjectPrefix"] = "shop"
		_, err := tryAny(t, o)
		backendtest.WantWords(t, fmt.Sprint(err), []string{`Set subjectPrefix to "shop.cron"`, moveAdvice}, "nats stream edit")
	}
}

// The warnings about an empty namespace have no commands, because there is no stream to change.
func TestRemediesBeforeTheFirstStart(t *testing.T) {
	for strategy, storage := range map[string]string{strategyClaims: "memory", strategyLease: "file"} {
		o := options(t)
		o["strategy"] = strategy
		o["storage"] = storage
		o["create"] = false
		_, err := tryAny(t, o)
		empty, ok := errors.AsType[*inspection.EmptyError](err)
		if !ok {
			t.Fatalf("%s: error = %v, want the description of an empty store", strategy, err)
		}

		warnings := strings.Join(empty.Description.Warnings, "\n")
		backendtest.WantWords(t, warnings, []string{"set replicas to 3 before the first start"}, "nats stream")
	}
}
