package natsstore

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

func putOf(keys ...string) (q store.PutControlRequest) {
	for _, key := range keys {
		q.Records = append(q.Records, store.ControlRecord{Key: key, Value: "{}"})
	}
	return q
}

// TestConcurrentControlWrites checks that each record of a full batch has exactly one winner.
func TestConcurrentControlWrites(t *testing.T) {
	o := withLease(options(t))
	var keys []string
	for i := range store.MaxControlRecords {
		keys = append(keys, fmt.Sprint("job/Report.", i))
	}

	answers := make(chan []bool)
	for _, b := range []storekit.Backend{openAny(t, o), openAny(t, o)} {
		go func() {
			a, err := store.PutControl(t.Context(), b, putOf(keys...))
			if err != nil {
				testerr.Error(t, err)
			}
			answers <- a.Written
		}()
	}

	first, second := <-answers, <-answers
	for i := range min(len(first), len(second)) {
		if first[i] == second[i] {
			t.Errorf("%s: written is %v for both writers", keys[i], first[i])
		}
	}
}

// TestControlPermissions checks that three users can read control records, or write them, as their
// permissions allow: "service" has the documented permissions, "reader" may only read, and "narrow"
// may write every kind of record except control records.
func TestControlPermissions(t *testing.T) {
	user := func(name string, subjects ...string) string {
		publish := strings.Join(slices.Concat(subjects, leaseReadSubjects), `", "`)
		return fmt.Sprintf(`{user: %s, password: p, permissions: {publish: ["%s"], subscribe: "_INBOX.>"}}`, name, publish)
	}
	narrow := []string{"$JS.API.STREAM.PURGE.anarchon_default_lease"}
	for _, key := range []string{"format", probeKey, "job.>", "run.>", "claim.>"} {
		narrow = append(narrow, "anarchon.default."+key, "$JS.API.DIRECT.GET.anarchon_default_lease.anarchon.default."+key)
	}
	s := serverWithConfig(t, fmt.Sprintf("jetstream: enabled, max_payload: 65536, authorization: {users: [{user: admin, password: p}, %s, %s, %s]}",
		user("service", leaseWriteSubjects...), user("reader"), user("narrow", narrow...)))
	as := func(user string) map[string]any {
		return withLease(map[string]any{"url": s.ClientURL(), "user": user, "password": "p", "create": user != "reader", "callTimeout": "30s"})
	}

	openAny(t, as("admin")) // creates the stream
	largest := store.ControlRecord{Key: strings.Repeat("\x01", store.MaxControlKey), Value: `"` + strings.Repeat(`\"`, store.MaxControlValue/2-1) + `"`}
	if _, err := store.PutControl(t.Context(), openAny(t, as("service")), store.PutControlRequest{Records: []store.ControlRecord{largest}}); err != nil {
		t.Fatalf("with the documented permissions: %v", err)
	}
	largest.Version++

	for name, want := range map[string]struct {
		class    error
		warnings int
	}{"reader": {store.ErrNotApplied, 0}, "narrow": {store.ErrUnsupported, 1}} {
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()

		b := New(storekit.Env{Logger: slog.New(slog.NewTextHandler(log, nil))})
		if err := b.Configure(t.Context(), config(t, as(name))); err != nil {
			testerr.Fatal(t, err)
		}
		defer b.Close(t.Context())

		for _, q := range []store.GetControlRequest{{Keys: []string{largest.Key}}, {Limit: 9}} {
			if a, err := store.GetControl(t.Context(), b, q); err != nil || !slices.Equal(a.Records, []store.ControlRecord{largest}) {
				t.Errorf("%s: read %d records, %v; want the stored record", name, len(a.Records), err)
			}
			if _, err := store.PutControl(t.Context(), b, putOf("a", "b")); !errors.Is(err, want.class) || !strings.Contains(err.Error(), "anarchon.default.") {
				t.Errorf("%s: write: %v; want %v and the subject", name, err, want.class)
			}
		}

		text, err := os.ReadFile(log.Name())
		if n := strings.Count(string(text), "anarchon.default.control.>"); err != nil || n != want.warnings {
			t.Errorf("%s: %d warnings, %v; want %d:\n%s", name, n, err, want.warnings, text)
		}
	}
}
