package natsstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// openWithFiles is like tryAny, but rereads the options that name an @file. The caller closes the
// backend.
func openWithFiles(t *testing.T, o map[string]any) (storekit.Backend, error) {
	t.Helper()
	cfg, err := storekit.ReadConfig(Info().Options, o)
	if err != nil {
		t.Fatal(err)
	}
	b := New(testEnv(t))
	return b, b.Configure(t.Context(), cfg)
}

// requireUsable waits until a running backend grants a slot and, with the lease strategy, writes
// and reads a control record. A newly opened backend must then refuse that slot and grant another.
// The running backend goes first, because the new one might repair the store.
func requireUsable(t *testing.T, when string, running storekit.Backend, o map[string]any) {
	t.Helper()
	use := func(who string, b storekit.Backend) (q store.ClaimRequest) {
		t.Helper()
		await.Success(t, who+" backend to work "+when, func() error {
			q = dueClaim(freshNamespace(), who)
			a, err := b.Claim(t.Context(), q)
			if err == nil && a.Verdict != store.VerdictWon {
				t.Fatalf("%s: claim by %s backend = %+v; want a grant", when, who, a)
			}
			if err != nil || o["strategy"] != strategyLease {
				return err
			}

			if _, err := store.PutControl(t.Context(), b, putOf(q.Job)); err != nil {
				return err
			}
			got, err := store.GetControl(t.Context(), b, store.GetControlRequest{Keys: []string{q.Job}})
			if err == nil && len(got.Records) != 1 {
				t.Fatalf("%s: %s backend read %+v; want the control record that it wrote", when, who, got.Records)
			}
			return err
		})
		return q
	}

	q := use("the running", running)
	var opened storekit.Backend
	await.Success(t, "a new backend to open "+when, func() (err error) {
		opened, err = openWithFiles(t, o)
		if err != nil && !errors.Is(err, store.ErrUnavailable) {
			t.Fatalf("%s: the running backend works, but a new one fails: %v", when, err)
		}
		return err
	})
	defer opened.Close(context.Background())

	q.ID = store.NewClaimID()
	q.Instance = "other"
	if a := await.Answer(t, opened.Claim, q); a.Verdict == store.VerdictWon {
		t.Fatalf("%s: the running and a new backend were granted the same slot", when)
	}
	use("a new", opened)
}

func TestTemporaryConditionsAreUnavailable(t *testing.T) {
	for name, response := range map[string]string{
		"no leader":      refusalOf(10008, "JetStream system temporarily unavailable"),
		"stream offline": refusalOf(10118, "stream is offline"),
		"peer offline":   refusalOf(10005, "no suitable peers for placement, peer offline"),
	} {
		t.Run(name, func(t *testing.T) {
			_, o := startFake(t, response)
			b := newClaims(testEnv(t))
			set, err := readSettings(config(t, o))
			if err == nil {
				err = b.connect(t.Context(), set)
			}
			if err != nil {
				testerr.Fatal(t, err)
			}
			defer b.link.close()

			_, refusal := b.lookUpStream(t.Context(), set.layout.claims)
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond) // instead of setUpTimeout
			defer cancel()
			if err := b.retrySetUp(ctx, func(context.Context) error { return refusal }); !errors.Is(err, store.ErrUnavailable) {
				t.Errorf("set-up returned %v; want ErrUnavailable", err)
			}
		})
	}
}

// TestStartBeforeJetStream checks that StartWithoutStore waits on a server that cannot reach
// JetStream yet, such as a leaf node without its hub.
func TestStartBeforeJetStream(t *testing.T) {
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) {
			t.Parallel()
			s := ownServer(t, "")
			c, err := storekit.Open(t.Context(), storekit.Plugin{
				InProcess: New, Namespace: "default", Config: map[string]any{"url": s.url, "strategy": strategy},
				StartWithoutStore: true, Logger: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()

			s.reload(t, "jetstream: enabled")
			await.Answer(t, c.Claim, dueClaim("j", "a"))
		})
	}
}

// TestServerIsReplaced checks that a running backend follows changes to the files of url and caFile.
func TestServerIsReplaced(t *testing.T) {
	dir := t.TempDir()
	ca := filepath.Join(dir, "ca.pem")
	configWithCA := func(name string) string {
		cert, key := backendtest.SelfSignedFiles(t, dir, name)
		pem, err := os.ReadFile(cert)
		if err := errors.Join(err, os.WriteFile(ca, pem, 0o600)); err != nil {
			t.Fatal(err)
		}
		return tlsConfig(cert, key, "") + "jetstream: enabled"
	}

	s := ownServer(t, configWithCA("first"))
	p := newProxy(t, s.addr)
	url := backendtest.NewSecret(t, asTLS(p.url()))
	o := withLease(map[string]any{"url": url.Option(), "caFile": ca})
	b, err := openWithFiles(t, o)
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer b.Close(context.Background())

	s.stop()
	s.deleteData(t)
	s.start(t, configWithCA("second"))
	requireUsable(t, "with another CA", b, o)

	p.Stop()
	url.Change(asTLS(s.url))
	requireUsable(t, "at another address", b, o)
}

// TestPermissionGrantedLater checks that a backend that started as a read-only user can write once
// the user has the permission.
func TestPermissionGrantedLater(t *testing.T) {
	conf := func(subjects ...string) string {
		return fmt.Sprintf(`jetstream: enabled, authorization: {users: [{user: admin, password: p},
			{user: u, password: p, permissions: {publish: ["%s"], subscribe: "_INBOX.>"}}]}`, strings.Join(append(subjects, leaseReadSubjects...), `", "`))
	}

	s := ownServer(t, conf())
	openAny(t, withLease(map[string]any{"url": s.url, "user": "admin", "password": "p"}))
	o := withLease(map[string]any{"url": s.url, "user": "u", "password": "p", "create": false})
	b := openAny(t, o)

	s.reload(t, conf(leaseWriteSubjects...))
	requireUsable(t, "with the permission to write", b, o)
}

// TestPermissionsInOwnDomain checks the permissions on a server of the configured domain, which
// rewrites $JS.DOMAIN.API to $JS.API before it checks them.
func TestPermissionsInOwnDomain(t *testing.T) {
	subjects := `"` + strings.Join(requiredSubjects, `", "`) + `"`
	s := ownServer(t, fmt.Sprintf(`jetstream: {domain: hub}, authorization: {users: [
		{user: plain, password: p, permissions: {publish: [%s], subscribe: "_INBOX.>"}},
		{user: prefixed, password: p, permissions: {publish: [%s], subscribe: "_INBOX.>"}}]}`,
		subjects, strings.ReplaceAll(subjects, "$JS.API", "$JS.hub.API")))

	o := map[string]any{"url": s.url, "domain": "hub", "user": "plain", "password": "p"}
	mustClaim(t, open(t, o), claimOf("j", noon), store.VerdictWon)

	o["user"] = "prefixed"
	refusedWith(t, o, store.ErrNotApplied, `may not publish to "$JS.API.STREAM.INFO.`)
}
