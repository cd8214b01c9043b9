package natsstore

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// TestCreateFalseChangesNothing checks that create=false neither creates nor changes streams, and
// can read streams that do not match the options.
func TestCreateFalseChangesNothing(t *testing.T) {
	js := admin(t, shared.URL(t))
	o := options(t)
	readOnlyOptions := func(change ...any) map[string]any {
		l := map[string]any{"create": false}
		maps.Copy(l, o)
		for i := 0; i < len(change); i += 2 {
			l[change[i].(string)] = change[i+1]
		}
		return l
	}

	claims, copies := StreamNames("anarchon", o["namespace"].(string))
	refusedWith(t, readOnlyOptions(), store.ErrNotApplied, "create=false", claims)
	for _, stream := range []string{claims, copies} {
		if state := streamState(t, js, stream); !strings.Contains(state, "not found") {
			t.Fatalf("create=false created stream %s: %s", stream, state)
		}
	}

	// A reader with a longer window than the service's can read, and gets a warning.
	o["duplicateWindow"] = "2m"
	b := open(t, o)
	mustClaim(t, b, claimOf("j", noon), store.VerdictWon)
	before := streamState(t, js, claims) + streamState(t, js, copies)
	reader := open(t, readOnlyOptions("duplicateWindow", "10m"))
	if h := history(t, reader, "j"); len(h) != 1 || h[0].Slot != noon {
		t.Errorf("history = %+v, want the one run at noon", h)
	}

	d, err := reader.Describe(t.Context())
	if err != nil {
		t.Fatalf("Describe: %v", err)
	}
	if d.Memory.Window != 2*time.Minute {
		t.Errorf("Window = %v, want that of the stream, 2m", d.Memory.Window)
	}
	warnings := strings.Join(d.Warnings, "\n")
	if !strings.Contains(warnings, "can't start here") || !strings.Contains(warnings, "--max-age=630s") {
		t.Errorf("Warnings = %q, want that a service can't start here, and the advice --max-age=630s", d.Warnings)
	}

	d, _ = open(t, readOnlyOptions("duplicateWindow", "2m")).Describe(t.Context())
	if strings.Contains(strings.Join(d.Warnings, "\n"), "can't start here") {
		t.Errorf("with the service's own options: %q", d.Warnings)
	}

	if after := streamState(t, js, claims) + streamState(t, js, copies); after != before {
		t.Errorf("reading changed the streams from\n%s\nto\n%s", before, after)
	}
}

// readSubjects are the publish permissions that docs/stores/nats.md lists for reading.
var readSubjects = []string{
	"$JS.API.STREAM.INFO.anarchon_default_claims", "$JS.API.STREAM.INFO.anarchon_default_history",
	"$JS.API.STREAM.MSG.GET.anarchon_default_claims", "$JS.API.STREAM.MSG.GET.anarchon_default_history",
}

// TestReadOnlyUser checks that a read-only user can read, and gets a warning that names the missing
// permission.
func TestReadOnlyUser(t *testing.T) {
	s := ownServer(t, fmt.Sprintf(`jetstream: enabled, authorization: {users: [
		{user: all, password: p}, {user: certifies, password: p, permissions: {publish: ["anarchon.>", "$JS.API.STREAM.>"], subscribe: "_INBOX.>"}},
		{user: looks, password: p, permissions: {publish: ["%s"], subscribe: "_INBOX.>"}}]}`, strings.Join(readSubjects, `", "`)))
	as := func(user string) map[string]any {
		return map[string]any{"url": s.url, "user": user, "password": "p"}
	}
	mustClaim(t, open(t, as("all")), claimOf("j", noon), store.VerdictWon)
	refusedWith(t, as("looks"), store.ErrNotApplied, "may not publish", "anarchon.default.")

	o := as("looks")
	o["create"] = false
	reader := open(t, o)
	if h := history(t, reader, "j"); len(h) != 1 {
		t.Errorf("history = %+v, want one run", h)
	}
	if d, _ := reader.Describe(t.Context()); !strings.Contains(strings.Join(d.Warnings, "\n"), `may not publish to "anarchon.default.`) {
		t.Errorf("Warnings = %q, want one that names the denied subject", d.Warnings)
	}

	// Like certify, use a separate namespace and remove it afterwards.
	o = as("certifies")
	o["namespace"] = "default-certify"
	b := open(t, o)
	mustClaim(t, b, claimOf("j", noon), store.VerdictWon)
	js := admin(t, strings.Replace(s.url, "//", "//all:p@", 1))
	editStream(t, js, b.settings.layout.claims, func(c *jetstream.StreamConfig) { c.MaxAge = 3 * time.Minute })
	for range 2 { // removing an empty namespace succeeds too
		if err := newClaims(testEnv(t)).Remove(t.Context(), config(t, o)); err != nil {
			testerr.Error(t, err)
		}
	}

	o["create"] = false
	refusedWith(t, o, store.ErrNotApplied, "there is no stream")
}

// TestRemoveKeepsOtherStreams checks that Remove leaves another program's stream alone and names it
// in the error.
func TestRemoveKeepsOtherStreams(t *testing.T) {
	o := options(t)
	claims, _ := StreamNames("anarchon", o["namespace"].(string))
	js := admin(t, shared.URL(t))
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: claims, Subjects: []string{claims}}); err != nil {
		testerr.Fatal(t, err)
	}

	err := newClaims(testEnv(t)).Remove(t.Context(), config(t, o))
	if err == nil || !strings.Contains(err.Error(), claims) || !strings.Contains(err.Error(), "another program") {
		t.Errorf("Remove = %v, want an error that attributes %s to another program", err, claims)
	}
	if _, err := js.Stream(t.Context(), claims); err != nil {
		t.Errorf("another program's stream must still exist: %v", err)
	}
}

// TestAccountFillsUp checks the warning about an account whose storage is nearly full.
func TestAccountFillsUp(t *testing.T) {
	t.Run("untiered", func(t *testing.T) {
		s := ownServer(t, `accounts: {A: {jetstream: {max_file: 1000000, max_mem: 0}, users: [{user: u, password: p}]}}, jetstream: enabled`)
		url := strings.Replace(s.url, "//", "//u:p@", 1)
		fillAccount(t, map[string]any{"url": url}, admin(t, url))
	})

	t.Run("tiered", func(t *testing.T) {
		const file = "testdata/tiered.creds"
		url := ownServer(t, "jetstream: enabled\n"+operatorConfig).url
		fillAccount(t, map[string]any{"url": url, "credsFile": file}, admin(t, url, nats.UserCredentials(file)))
	})
}

// fillAccount fills an account of 1,000,000 bytes in two steps, and checks the warnings after each.
func fillAccount(t *testing.T, o map[string]any, js jetstream.JetStream) {
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "big", Subjects: []string{"big"}}); err != nil {
		testerr.Fatal(t, err)
	}
	warningsAfterAdding := func(bytes int) string {
		if _, err := js.Publish(t.Context(), "big", make([]byte, bytes)); err != nil {
			testerr.Fatal(t, err)
		}
		d, err := open(t, o).Describe(t.Context())
		if err != nil {
			testerr.Fatal(t, err)
		}
		return strings.Join(d.Warnings, "\n")
	}

	if w := warningsAfterAdding(450_000); strings.Contains(w, "the account uses") {
		t.Errorf("want no warning about an account that is 45%% full, got: %s", w)
	}
	if w := warningsAfterAdding(400_000); !strings.Contains(w, "of the 1000000 bytes") {
		t.Errorf("want a warning that the account is nearly full, got: %s", w)
	}
}

func TestAccountUsageOfReplicatedStream(t *testing.T) {
	tier := jetstream.Tier{Store: 900, Limits: jetstream.AccountLimits{MaxStore: 1000}}
	for want, account := range map[int64]jetstream.AccountInfo{
		900: {Tier: tier},
		300: {Tiers: map[string]jetstream.Tier{"R1": {}, "R3": tier}},
	} {
		if used, _ := accountUsage(account, &jetstream.StreamConfig{Replicas: 3}); used != want {
			t.Errorf("%d tiers: used = %d; want %d", len(account.Tiers), used, want)
		}
	}
}

// TestLeaseInAFullAccount checks that claims fail with an error that names the account's limit, and
// that existing runs are kept.
func TestLeaseInAFullAccount(t *testing.T) {
	s := ownServer(t, `accounts: {A: {jetstream: {max_file: 20000, max_mem: 0}, users: [{user: u, password: p}]}}, jetstream: enabled`)
	b := openAny(t, withLease(map[string]any{"url": s.url, "user": "u", "password": "p", "callTimeout": "10s"}))

	var err error
	for n := 0; err == nil && n < 1000; n++ {
		_, err = b.Claim(t.Context(), claimOf(fmt.Sprint("job-", n), time.Now().UnixMilli()))
	}
	if err == nil || !strings.Contains(err.Error(), accountFull) {
		t.Errorf("%v; want the account's limit named", err)
	}

	if u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"job-0"}}); err != nil || len(u.Runs) != 1 {
		t.Errorf("the first run: %+v, %v", u, err)
	}
}
