package natsstore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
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

// TestControlPermissions checks three users: "service" has the documented permissions, "reader" may
// only read, and "narrow" may write every kind of record except control records, and is refused.
func TestControlPermissions(t *testing.T) {
	user := func(name string, subjects ...string) string {
		publish := strings.Join(slices.Concat(subjects, leaseReadSubjects), `", "`)
		return fmt.Sprintf(`{user: %s, password: p, permissions: {publish: ["%s"], subscribe: "_INBOX.>"}}`, name, publish)
	}
	narrow := []string{"$JS.API.STREAM.PURGE.anarchon_default_lease"}
	for _, key := range []string{"format", probeKey, "job.>", "run.>", "claim.>"} {
		narrow = append(narrow, "anarchon.default."+key, "$JS.API.DIRECT.GET.anarchon_default_lease.anarchon.default."+key)
	}
	const grant = "anarchon.default.control.>"
	s := ownServer(t, fmt.Sprintf("jetstream: enabled, max_payload: 65536, authorization: {users: [{user: admin, password: p}, %s, %s, %s, %s]}",
		user("service", leaseWriteSubjects...), user("reader"), user("narrow", narrow...),
		user("granted", append(slices.Clone(narrow), grant)...)))
	as := func(user string) map[string]any {
		return withLease(map[string]any{"url": s.url, "user": user, "password": "p", "create": user != "reader", "callTimeout": "30s"})
	}

	openAny(t, as("admin")) // creates the stream
	largest := store.ControlRecord{Key: strings.Repeat("\x01", store.MaxControlKey), Value: `"` + strings.Repeat(`\"`, store.MaxControlValue/2-1) + `"`}
	if _, err := store.PutControl(t.Context(), openAny(t, as("service")), store.PutControlRequest{Records: []store.ControlRecord{largest}}); err != nil {
		t.Fatalf("with the documented permissions: %v", err)
	}
	largest.Version++

	wantRead := func(t *testing.T, b storekit.Backend) {
		t.Helper()
		for _, q := range []store.GetControlRequest{{Keys: []string{largest.Key}}, {Limit: 9}} {
			if a, err := store.GetControl(t.Context(), b, q); err != nil || !slices.Equal(a.Records, []store.ControlRecord{largest}) {
				t.Errorf("read %d records, %v; want the stored record", len(a.Records), err)
			}
		}
	}

	t.Run("reader", func(t *testing.T) {
		b := openAny(t, as("reader"))
		wantRead(t, b)
		_, err := store.PutControl(t.Context(), b, putOf("a", "b"))
		if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "anarchon.default.") {
			t.Errorf("write: %v; want not applied, and the subject", err)
		}
	})

	t.Run("narrow user in a command that only reads", func(t *testing.T) {
		t.Setenv(inspection.MonitorEnv, "1")
		o := as("narrow")
		o["create"] = false
		wantRead(t, openAny(t, o))
	})

	t.Run("narrow user in a service", func(t *testing.T) {
		for _, create := range []bool{true, false} {
			o := as("narrow")
			o["create"] = create
			_, err := tryAny(t, o)
			isRefused := errors.Is(err, store.ErrNotApplied) && !errors.Is(err, store.ErrUnavailable)
			if !isRefused || !strings.Contains(err.Error(), grant) {
				t.Errorf("start with create=%t: %v; want a refusal that names %s", create, err, grant)
			}
		}
	})

	t.Run("narrow user with the grant", func(t *testing.T) {
		if _, err := store.PutControl(t.Context(), openAny(t, as("granted")), putOf("a", "job/b.c")); err != nil {
			testerr.Fatal(t, err)
		}
	})
}
