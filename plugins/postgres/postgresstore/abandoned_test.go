package postgresstore

import (
	"net/url"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
)

// A connection whose request is lost must not keep its session, although its close is lost too.
func TestAbandonedConnectionIsReset(t *testing.T) {
	tier.Nightly(t, "the driver waits 15 s before it closes an abandoned connection")
	const callTimeout = 3 * time.Second

	c := privateServer(t, "postgres-18")
	cert, key := backendtest.SelfSigned(t, "a test")
	serveCertificate(t, c, settingsOn(t, serverURL(c)), cert, key)

	own := func(t *testing.T, set settings) storekit.Backend {
		set.callTimeout = callTimeout
		return open(t, set)
	}
	borrowed := func(t *testing.T, set settings) storekit.Backend {
		options := map[string]any{"schema": set.schema, "callTimeout": callTimeout.String()}
		b, err := configureOn(t, servicePool(t, set.url, nil), options)
		if err != nil {
			testerr.Fatal(t, err)
		}
		return b
	}

	for _, test := range []struct {
		name, sslMode string
		open          func(*testing.T, settings) storekit.Backend
	}{
		{"own pool", "disable", own},
		{"own pool with TLS", "require", own},
		{"service's pool", "disable", borrowed},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			clog := testproxy.StartClog(t, c.Addr())
			b := test.open(t, settingsOn(t, serverURL(c)).withURL(t, func(u *url.URL) {
				u.Host = clog.Addr()
				u.RawQuery = "sslmode=" + test.sslMode
			}))
			await.Answer(t, b.Claim, claimOf("first", time.Now().UnixMilli()))

			ended := clog.LoseNextRequest()
			_, err := b.Claim(t.Context(), claimOf("lost", time.Now().UnixMilli()))
			if err == nil {
				inconclusive.Fatalf(t, "the machine stalled, so a ping was lost instead of the claim")
			}
			expectError(t, "the lost claim", err, store.ErrUnknown)

			await.Until(t, "the end of the server's session", func() bool { return len(ended) > 0 })
			if got := <-ended; got != testproxy.ResetByClient {
				t.Errorf("the session ended with %s, want %s", got, testproxy.ResetByClient)
			}
		})
	}
}
