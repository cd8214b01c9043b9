package redisstore

import (
	"bytes"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// startProxyWithoutWait returns the URL of a proxy to server for which WAIT is an unknown command.
func startProxyWithoutWait(t *testing.T, server *proc) string {
	proxy := testproxy.Start(t, server.addr(), func() (requests, responses testproxy.Filter) {
		return func(data []byte) ([]byte, bool) {
			return bytes.ReplaceAll(data, []byte("\r\nwait\r\n"), []byte("\r\nwa1t\r\n")), false
		}, nil
	})
	return strings.Replace(server.url(), server.addr(), proxy.Addr(), 1)
}

func TestRefusedWaitIsReportedOnce(t *testing.T) {
	primary, _ := startReplicated(t)
	url := startProxyWithoutWait(t, primary)

	for name, o := range map[string]options{"default": {}, "waitReplicas": {"waitReplicas": 1}} {
		t.Run(name, func(t *testing.T) {
			b, log, err := configure(t, o.with(options{"url": url, "callTimeout": "20s"}))
			if err != nil {
				testerr.Fatal(t, err)
			}
			defer b.Close(bg)

			warnings := strings.Join(b.description.Warnings, "\n")
			wantWords(t, warnings, []string{"do not wait", "a proxy refuses WAIT", allowWait})
			if strings.Contains(warnings, "+wait") {
				t.Errorf("warnings = %q, want no advice to grant a permission", warnings)
			}

			for range 3 {
				makeCheckDue(b)
				runOnce(t, b, store.NewClaimID().String())
			}
			if strings.Contains(log.String(), "too few replicas") {
				t.Errorf("log = %q, want no warning for a run", log.String())
			}
		})
	}
}

// A read-only user's permissions show nothing about the claims of the service.
func TestReadOnlyUserGetsNoWarningAboutWait(t *testing.T) {
	primary, _ := startReplicated(t)
	o := options{"url": primary.url(), "callTimeout": "20s"}
	open(t, o)

	reader := createUser(t, driver(t, primary.url()), "reader", documentedRules(t, strategyLease, false))
	b := open(t, o.with(reader).with(options{"create": false}))
	if warnings := strings.Join(b.description.Warnings, "\n"); strings.Contains(warnings, "do not wait") {
		t.Errorf("warnings = %q, want none about the replica", warnings)
	}
}

func TestPauseWaitsForReplica(t *testing.T) {
	primary, replica := startReplicated(t)
	b, log, err := configure(t, options{"url": primary.url(), "callTimeout": "20s"})
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer b.Close(bg)

	replica.pause(t)
	if _, err := b.Pause(bg, store.PauseRequest{Job: "j", Until: store.Forever, By: "ann", Why: "test"}); err != nil {
		testerr.Fatal(t, err)
	}
	wantWords(t, log.String(), []string{"a pause or a resume reached too few replicas", "have=0"})
}
