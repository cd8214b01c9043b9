package natsstore

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// defaultOptions returns the options of a namespace that is named after its strategy.
func defaultOptions(url, strategy string) map[string]any {
	return map[string]any{"url": url, "strategy": strategy, "namespace": strategy}
}

// wantReplicas checks that all streams of b have that many replicas, that b warns exactly if that
// is one, and that b grants a slot.
func wantReplicas(t *testing.T, b storekit.Backend, want int) {
	t.Helper()
	d, err := b.Describe(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}
	if got := replicaSettings(d); !slices.Equal(got, []string{fmt.Sprint(want)}) {
		t.Errorf("replicas = %q, want %d", got, want)
	}
	if warning := warningAbout(t, b, "replicas:"); (warning != "") != (want == 1) {
		t.Errorf("warning = %q, with %d replicas", warning, want)
	}

	if a := await.Answer(t, b.Claim, dueClaim(freshNamespace(), "a")); a.Verdict != store.VerdictWon {
		t.Errorf("Verdict = %v for a new slot, want won", a.Verdict)
	}
}

// replicaSettings returns the different values that d reports for the replicas of its streams.
func replicaSettings(d store.Description) (values []string) {
	for _, s := range d.Settings {
		if strings.HasSuffix(s.Name, " replicas") {
			values = append(values, s.Value)
		}
	}
	return slices.Compact(values)
}

// wantPlan checks the replicas that doctor predicts for an empty namespace, and that it predicts a start.
func wantPlan(t *testing.T, o map[string]any, want string) {
	t.Helper()
	o = maps.Clone(o)
	o["create"] = false
	_, err := tryAny(t, o)
	empty, ok := errors.AsType[*inspection.EmptyError](err)
	if !ok {
		t.Fatalf("error = %v, want the description of an empty store", err)
	}

	if got := replicaSettings(empty.Description); !slices.Equal(got, []string{want}) {
		t.Errorf("planned replicas = %q, want %q", got, want)
	}
	backendtest.WantWords(t, strings.Join(empty.Description.Warnings, "\n"), nil, inspection.CannotStart)
}

// TestDefaultReplicas creates stores in a cluster of three, and then stops a server.
func TestDefaultReplicas(t *testing.T) {
	if testing.Short() {
		t.Skip("long: a cluster of three")
	}
	t.Parallel()

	// This user has only the permissions that the manual lists.
	var allowed []string
	for _, required := range requiredSubjects {
		allowed = append(allowed, strings.Replace(required, "default", strategyClaims, 1))
	}
	allowed = append(allowed, "anarchon.lease.>")
	for _, verb := range []string{"INFO", "MSG.GET", "PURGE", "CREATE"} {
		allowed = append(allowed, "$JS.API.STREAM."+verb+".anarchon_lease_lease")
	}
	servers := startCluster(t, fmt.Sprintf(`no_auth_user: admin, authorization: {users: [{user: admin, password: p},
		{user: restricted, password: p, permissions: {publish: ["%s"], subscribe: "_INBOX.>"}}]}`, strings.Join(allowed, `", "`)))
	url := servers[0].url

	for _, strategy := range strategies {
		t.Run(strategy+"/instances start together", func(t *testing.T) {
			o := defaultOptions(url, strategy)
			o["user"] = "restricted"
			o["password"] = "p"
			wantPlan(t, o, "3 if the cluster can place them, otherwise 1")

			backends := make([]storekit.Backend, 3)
			errs := make([]error, len(backends))
			var starting sync.WaitGroup
			for i := range backends {
				starting.Go(func() { backends[i], errs[i] = tryAny(t, o) })
			}
			starting.Wait()
			if err := errors.Join(errs...); err != nil {
				testerr.Fatal(t, err)
			}
			for _, b := range backends {
				wantReplicas(t, b, 3)
			}
		})

		t.Run(strategy+"/an existing stream stays", func(t *testing.T) {
			o := defaultOptions(url, strategy)
			o["namespace"] = freshNamespace()
			o["replicas"] = 1
			wantReplicas(t, openAny(t, o), 1)

			delete(o, "replicas")
			wantReplicas(t, openAny(t, o), 1)
		})
	}

	t.Run("history on one server", func(t *testing.T) {
		js := admin(t, url)
		o := defaultOptions(url, strategyClaims)
		editStream(t, js, "anarchon_claims_history", func(c *jetstream.StreamConfig) { c.Replicas = 1 })
		followCommands(t, js, warningAbout(t, openAny(t, o), "replicas: stream anarchon_claims_history"))
		wantReplicas(t, openAny(t, o), 3)
	})

	t.Run("a lost stream", func(t *testing.T) {
		js := admin(t, url)
		b := openAny(t, defaultOptions(url, strategyLease))
		if err := js.DeleteStream(t.Context(), "anarchon_lease_lease"); err != nil {
			testerr.Fatal(t, err)
		}
		await.Answer(t, b.Claim, dueClaim("j", "a"))
		await.Within(t, "three current replicas", time.Minute, func() bool { return currentReplicas(t, js, "anarchon_lease_lease") == 3 })
	})

	t.Run("one server is down", func(t *testing.T) {
		down := (servers.leader(t) + 1) % 3
		servers[down].stop()
		for _, strategy := range strategies {
			o := defaultOptions(servers[(down+1)%3].url, strategy)
			o["namespace"] = freshNamespace()
			wantReplicas(t, openAny(t, o), 3)
		}
	})
}

// TestDefaultReplicasWithTwoServers creates stores in a cluster of two, whose third server then starts
// during a further set-up.
func TestDefaultReplicasWithTwoServers(t *testing.T) {
	tier.Nightly(t, "waits for a third server that does not come")
	servers := newCluster(t)
	pair := servers[:2]
	for i := range pair {
		pair.start(t, i, pair.routes(), "")
	}
	pair.leader(t)
	url := pair[0].url
	for _, strategy := range strategies {
		wantReplicas(t, openAny(t, defaultOptions(url, strategy)), 1)
	}

	requests, err := admin(t, url).Conn().SubscribeSync("$JS.EVENT.ADVISORY.API")
	if err != nil {
		testerr.Fatal(t, err)
	}
	var b storekit.Backend
	var openErr error
	var opening sync.WaitGroup
	defer opening.Wait()
	opening.Go(func() { b, openErr = tryAny(t, map[string]any{"url": url, "strategy": strategyLease}) })

	await.Within(t, "a refusal of three replicas", 30*time.Second, func() bool {
		m, err := requests.NextMsg(time.Second)
		return err == nil && strings.Contains(string(m.Data), "no suitable peers")
	})
	servers.start(t, 2, pair.routes(), "")
	opening.Wait()
	if openErr != nil {
		testerr.Fatal(t, openErr)
	}
	wantReplicas(t, b, 3)
}

// An instance that has waited for a third server may find that another instance has created the stream.
// If the stream is lost later, the instance must wait again.
func TestWaitForThirdServerEndsWhenTheStreamExists(t *testing.T) {
	b := open(t, map[string]any{"url": ownServer(t, "jetstream: enabled").url})
	b.lacksPeersSince = time.Now()
	if _, err := b.setUp(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	if !b.lacksPeersSince.IsZero() {
		t.Errorf("lacksPeersSince = %v, want zero", b.lacksPeersSince)
	}
}

// TestDefaultReplicasWithinLimits checks that an account which has room for only one replica gets one.
func TestDefaultReplicasWithinLimits(t *testing.T) {
	tier.Nightly(t, "starts a further cluster")
	url := startCluster(t, operatorConfig)[0].url

	for name, o := range map[string]map[string]any{
		"small/lease":   {"credsFile": "testdata/small.creds", "strategy": strategyLease, "maxBytes": 1 << 20},
		"tiered/lease":  {"credsFile": "testdata/tiered.creds", "strategy": strategyLease},
		"tiered/claims": {"credsFile": "testdata/tiered.creds", "strategy": strategyClaims},
	} {
		t.Run(name, func(t *testing.T) {
			o["url"] = url
			o["namespace"] = freshNamespace()
			wantPlan(t, o, "1")
			wantReplicas(t, openAny(t, o), 1)
		})
	}
}

// TestDefaultReplicasSurviveTheLeader kills the server that leads the stream of a store with default options.
func TestDefaultReplicasSurviveTheLeader(t *testing.T) {
	tier.Nightly(t, "waits for elections in a container")
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) {
			t.Parallel()
			n := startNodes(t)
			b := openAny(t, defaultOptions(n.urls(), strategy))
			q := dueClaim("before", "a")
			q.MaxLate = time.Hour
			won := await.Answer(t, b.Claim, q)
			await.Answer(t, b.Finish, finishOf(q, won.Token, store.OutcomeSuccess))

			n.kill(n.leader(admin(t, n.urls()), "anarchon_"+strategy+"_"+strategy, ""))
			wantReplicas(t, b, 3)
			q.ID = store.NewClaimID()
			if a := await.Answer(t, b.Claim, q); a.Verdict != store.VerdictFinished {
				t.Errorf("Verdict = %v for the slot that has run, want finished", a.Verdict)
			}
		})
	}
}

// TestDefaultReplicasOnOlderCluster checks that NATS 2.10, whose replicas may diverge, gets one.
func TestDefaultReplicasOnOlderCluster(t *testing.T) {
	tier.Nightly(t, "starts a cluster of an older server")
	n := startNodes(t, func(spec *containers.Spec) {
		spec.Image = "nats-2.10"
		// A follower of this version does not always log its leader.
		spec.Command[0] = strings.Replace(spec.Command[0], "'metadata leader' /tmp/2.log", "'metadata leader' /tmp/*.log", 1)
	})
	for _, strategy := range strategies {
		wantReplicas(t, openAny(t, defaultOptions(n.urls(), strategy)), 1)
	}
}
