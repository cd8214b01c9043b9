package rabbitmqstore

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"syscall"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestStartBehindClosingProxy(t *testing.T) {
	backendtest.StartBehindClosingProxy(t, New, func(addr string) []map[string]any {
		return []map[string]any{
			{"url": "amqp://" + addr},
			{"url": "amqps://" + addr},
			{"url": "amqp://" + addr + "," + addr},
		}
	})
}

func TestStartWithoutStoreFailsOnWrongCredentials(t *testing.T) {
	t.Parallel()
	host := hostOf(brokerURL(t))
	p, ca, _ := startTLSProxy(t, host, tls.RequireAnyClientCert)
	closing := testproxy.Start(t, host, nil)
	closing.SetUnreachable(true)

	for name, config := range map[string]map[string]any{
		"wrong password":                {"url": "amqp://guest:wrong@" + host},
		"wrong password, one node down": {"url": "amqp://guest:wrong@" + host + "," + closing.Addr()},
		"missing vhost":                 {"url": "amqp://" + host + "/nowhere"},
		"no client certificate":         {"url": "amqps://" + p.Addr(), "caFile": ca},
		"unknown authority":             {"url": "amqps://" + p.Addr()},
	} {
		config["namespace"] = "default"
		c, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: New, Config: config, StartWithoutStore: true, Logger: slog.New(slog.DiscardHandler)})
		if err == nil {
			c.Close()
		}
		if !errors.Is(err, store.ErrNotApplied) {
			t.Errorf("%s: Open returned %v; want ErrNotApplied", name, err)
		}
	}
}

func TestStartWithoutStoreWaitsAtConnectionLimit(t *testing.T) {
	tier.Nightly(t, "each rabbitmqctl starts an Erlang VM")
	c := broker(t)
	user, vhost := unique("u"), unique("v")
	ctl(t, c, "add_user", user, "s3cret")
	ctl(t, c, "add_vhost", vhost)
	ctl(t, c, "set_permissions", "-p", vhost, user, ".*", ".*", ".*")
	o := options{"url": urlOf(c), "username": user, "password": "s3cret", "vhost": vhost}

	for name, setLimits := range map[string][]string{
		"vhost": {"set_vhost_limits", "-p", vhost},
		"user":  {"set_user_limits", user},
	} {
		t.Run(name, func(t *testing.T) {
			ctl(t, c, append(setLimits, `{"max-connections": 0}`)...)
			plugin, err := storekit.Open(t.Context(), storekit.Plugin{
				InProcess: New, Namespace: "default", Config: o, StartWithoutStore: true, Logger: slog.New(slog.DiscardHandler),
			})
			ctl(t, c, append(setLimits, `{"max-connections": 10}`)...)
			if err != nil {
				t.Fatalf("Open returned %v; want it to wait for a connection", err)
			}
			defer plugin.Close()

			if a := await.Answer(t, plugin.Claim, claimOf(name, 1)); a.Verdict != store.VerdictWon {
				t.Errorf("Verdict = %v after the limit was raised, want won", a.Verdict)
			}
		})
	}
}

func TestRejectedLoginOutweighsAnUnreachableNode(t *testing.T) {
	unreachable := errors.Join(closedEarly(syscall.ECONNRESET), amqp.ErrClosed)
	for _, nodes := range []nodeErrors{{unreachable, amqp.ErrCredentials}, {amqp.ErrCredentials, unreachable}} {
		if err := startError(nodes); errors.Is(err, store.ErrUnavailable) || errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("startError returned %v; want an error for which the host does not wait", err)
		}
	}
}
