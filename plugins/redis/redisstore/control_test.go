package redisstore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// putRecords writes an empty object under each key, expecting the given version.
func putRecords(b *redisBackend, version int64, keys ...string) error {
	var q store.PutControlRequest
	for _, key := range keys {
		q.Records = append(q.Records, store.ControlRecord{Key: key, Value: "{}", Version: version})
	}

	a, err := b.PutControl(bg, q)
	if slices.Contains(a.Written, false) {
		return fmt.Errorf("written: %v", a.Written)
	}
	return err
}

func mustPutRecords(t *testing.T, b *redisBackend, version int64, keys ...string) {
	t.Helper()
	if err := putRecords(b, version, keys...); err != nil {
		t.Fatal(err)
	}
}

// wantVersion fails the test unless the record has the given version.
func wantVersion(t *testing.T, b *redisBackend, key string, want int64) {
	t.Helper()
	a, err := b.GetControl(bg, store.GetControlRequest{Keys: []string{key}})
	if err != nil || len(a.Records) != 1 || a.Records[0].Version != want {
		t.Errorf("record %q: %+v, %v; want version %d", key, a.Records, err, want)
	}
}

func getError(b *redisBackend, keys ...string) error {
	_, err := b.GetControl(bg, store.GetControlRequest{Keys: keys, Limit: 10})
	return err
}

// listKeys returns the sorted keys on the pages of a listing, starting at q.Page.
func listKeys(t *testing.T, b *redisBackend, q store.GetControlRequest) (keys []string) {
	t.Helper()
	for {
		a, err := b.GetControl(bg, q)
		if err != nil || len(a.Records) > q.Limit {
			t.Fatalf("%+v: %d records, %v", q, len(a.Records), err)
		}

		for _, r := range a.Records {
			keys = append(keys, r.Key)
		}
		q.Page = a.Next
		if q.Page == "" {
			return slices.Compact(slices.Sorted(slices.Values(keys)))
		}
	}
}

// wantClass fails the test unless err has exactly the given class and contains the words.
func wantClass(t *testing.T, err, class error, words ...string) {
	t.Helper()
	for _, c := range []error{store.ErrInvalid, store.ErrNotApplied, store.ErrUnknown, store.ErrUnsupported} {
		if errors.Is(err, c) != errors.Is(class, c) {
			t.Fatalf("got %v; want only the class %q", err, class)
		}
	}
	wantWords(t, err.Error(), words)
}

func TestControlListing(t *testing.T) {
	o := fresh(t)
	b := open(t, o)
	var keys []string
	for i := range store.MaxControlRecords {
		keys = append(keys, fmt.Sprintf("job: %04d", i))
	}
	mustPutRecords(t, b, 0, keys...)

	for _, limit := range []int{7, store.MaxControlRecords} {
		if got := listKeys(t, b, store.GetControlRequest{Limit: limit}); !slices.Equal(got, keys) {
			t.Errorf("limit %d: listed %d keys, want %d", limit, len(got), len(keys))
		}
	}
	if got := listKeys(t, b, store.GetControlRequest{Limit: 500, Page: "another-server 1023"}); !slices.Equal(got, keys) {
		t.Errorf("with the cursor of another server: listed %d keys, want all %d", len(got), len(keys))
	}

	_, err := b.GetControl(bg, store.GetControlRequest{Limit: 1, Page: "not a token"})
	wantClass(t, err, store.ErrInvalid, "page")
	if a, err := b.Jobs(bg, store.JobsRequest{Limit: 10}); err != nil || len(a.Jobs) > 0 || a.Next != "" {
		t.Errorf("the listing of jobs is %+v, %v; want it empty", a, err)
	}

	// Removing the namespace deletes its control records too.
	cfg, err := storekit.ReadConfig(Info().Options, o)
	if err != nil {
		t.Fatal(err)
	}
	remover := newBackend(storekit.Env{Logger: discard()})
	defer remover.Close(bg)
	if err := remover.Remove(bg, cfg); err != nil {
		t.Fatal(err)
	}
	if got := listKeys(t, b, store.GetControlRequest{Limit: 500}); len(got) > 0 {
		t.Errorf("%d records remain after the namespace was removed", len(got))
	}
}

func TestControlStoredData(t *testing.T) {
	o := fresh(t)
	b := open(t, o)
	c := driver(t, sharedURL(t))

	// A write keeps unknown fields, and a large version stays exact.
	key := string(b.keys) + "control:a%3Ab"
	const large = 1<<53 - 2
	c.HSet(bg, key, "version", large, "value", "[]", "later", "kept")
	mustPutRecords(t, b, large, "a:b")
	if got, want := fmt.Sprint(c.HGetAll(bg, key).Val()), "map[later:kept value:{} version:9007199254740991]"; got != want {
		t.Errorf("the hash is %s, want %s", got, want)
	}

	// An invalid version, or a key of the wrong type, is read as the value "damaged".
	c.HSet(bg, b.keys.control("damaged"), "version", "hello", "value", "{}")
	c.Set(bg, b.keys.control("string"), "hello", 0)
	for _, key := range []string{"damaged", "string"} { // A failed read would stop all scheduled runs.
		want := []store.ControlRecord{{Key: key, Value: `"damaged"`, Version: 1}}
		if got, err := b.GetControl(bg, store.GetControlRequest{Keys: []string{key}}); err != nil || !slices.Equal(got.Records, want) {
			t.Errorf("GetControl(%q) = %v, %v; want %v", key, got.Records, err, want)
		}
	}
	mustPutRecords(t, b, 1, "damaged")
	wantClass(t, putRecords(b, 0, "new", "string"), store.ErrNotApplied, "WRONGTYPE")
	mustPutRecords(t, b, 0, "new") // The failed batch wrote nothing.
}

func TestControlOnRestrictedServer(t *testing.T) {
	p := startServer(t)
	admin := driver(t, p.url())
	do := func(t *testing.T, args ...any) {
		t.Helper()
		if err := admin.Do(bg, args...).Err(); err != nil {
			t.Fatal(err)
		}
	}

	optionsOf := func(user string, create bool) options {
		return options{"addrs": p.addr(), "username": user, "password": testSecret, "create": create, "callTimeout": "20s"}
	}

	// login opens a backend whose user has the documented permissions.
	login := func(t *testing.T, user string, create bool) *redisBackend {
		s := settings{strategy: strategyLease, namespace: "default", create: create}
		s.target.login = func() (string, string) { return user, testSecret }
		var command []any
		for word := range strings.FieldsSeq(s.aclCommand() + " on >" + testSecret) {
			command = append(command, strings.Trim(word, "'"))
		}
		do(t, command...)

		return open(t, optionsOf(user, create))
	}

	service := login(t, "app", true)
	mustPutRecords(t, service, 0, "k")

	t.Run("without SCAN", func(t *testing.T) {
		do(t, "acl", "setuser", "app", "-scan")
		wantClass(t, getError(service), store.ErrUnsupported, "+scan")
		for _, create := range []bool{true, false} {
			wantVersion(t, open(t, optionsOf("app", create)), "k", 1)
		}

		do(t, "acl", "setuser", "app", "+scan")
		if err := getError(service); err != nil {
			t.Error(err)
		}
	})

	t.Run("read-only user", func(t *testing.T) {
		b := login(t, "reader", false)
		wantVersion(t, b, "k", 1)
		wantClass(t, putRecords(b, 1, "k"), store.ErrNotApplied, "+hset")
	})

	// ErrUnsupported would let an instance run jobs without reading the pause of all jobs.
	t.Run("revoked while running", func(t *testing.T) {
		b := login(t, "narrow", true)
		do(t, "acl", "setuser", "narrow", "resetkeys", "~"+b.keys.meta())
		for _, err := range []error{getError(b, "k"), getError(b), putRecords(b, 1, "k")} {
			wantClass(t, err, store.ErrNotApplied, "'~anarchon:{default}:*'")
		}
	})

	t.Run("too few replicas", func(t *testing.T) {
		b, l, err := configure(t, options{"url": p.url(), "waitReplicas": 1, "waitTimeout": "10ms", "callTimeout": "20s"})
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close(bg)
		mustPutRecords(t, b, 0, "unreplicated")
		wantWords(t, l.String(), []string{"control records reached too few replicas", "have=0"})
	})

	t.Run("full server", func(t *testing.T) {
		do(t, "config", "set", "maxmemory", "1")
		defer do(t, "config", "set", "maxmemory", "0")
		mustPutRecords(t, service, 0, "full")
		wantVersion(t, service, "full", 1)
	})

	t.Run("writes are rejected", func(t *testing.T) {
		do(t, "config", "set", "min-replicas-to-write", "1")
		defer do(t, "config", "set", "min-replicas-to-write", "0")
		wantClass(t, putRecords(service, 1, "k"), store.ErrNotApplied, "NOREPLICAS")
		wantVersion(t, service, "k", 1)
	})

	t.Run("demoted to a replica", func(t *testing.T) {
		do(t, "replicaof", p.host(), p.port) // The server never synchronizes with itself, so it keeps its data.
		for _, err := range []error{getError(service, "k"), getError(service), putRecords(service, 1, "k")} {
			wantClass(t, err, store.ErrNotApplied, "is a replica")
		}
	})
}

// A disabled command must not look like an outage.
func TestControlOnServerWithoutScan(t *testing.T) {
	p := startServer(t, "--rename-command", "SCAN", "SCAN-RENAMED")
	b := open(t, options{"addrs": p.addr(), "callTimeout": "20s"})
	wantClass(t, getError(b), store.ErrUnsupported)
}
