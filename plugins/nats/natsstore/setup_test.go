package natsstore

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// refusedWith checks that opening a claims backend fails with an error of the given class that
// contains all the words.
func refusedWith(t *testing.T, o map[string]any, class error, words ...string) {
	t.Helper()
	_, err := tryOpen(t, o)
	if !errors.Is(err, class) {
		t.Fatalf("open: %v; want %v", err, class)
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("open: %v; want an error that contains %q", err, w)
		}
	}
}

func TestBadOptions(t *testing.T) {
	dir := t.TempDir()
	junk := filepath.Join(dir, "junk.pem")
	if err := os.WriteFile(junk, []byte("junk"), 0o600); err != nil {
		t.Fatal(err)
	}
	large := filepath.Join(dir, "large")
	if err := os.WriteFile(large, make([]byte, 32<<20+1), 0o600); err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		o     map[string]any
		words []string
	}{
		"scheme":         {map[string]any{"url": "http://localhost"}, []string{"nats or tls or ws or wss"}},
		"no host":        {map[string]any{"url": "nats://:4222"}, []string{"no host"}},
		"path":           {map[string]any{"url": "nats://localhost/x"}, []string{"nothing may follow"}},
		"second server":  {map[string]any{"url": "nats://a,amqp://b"}, []string{"server 2"}},
		"mixed":          {map[string]any{"url": "nats://a,ws://b"}, []string{"mixed"}},
		"only commas":    {map[string]any{"url": " , ,"}, []string{"no host"}},
		"bad escape":     {map[string]any{"url": "nats://u:%zz@host"}, []string{"%25"}},
		"two ways":       {map[string]any{"url": "nats://u:p@host", "token": "t"}, []string{"a user in url and token"}},
		"password alone": {map[string]any{"url": "nats://host", "password": "p"}, []string{"user"}},
		"no creds":       {map[string]any{"url": "nats://host", "credsFile": filepath.Join(dir, "none")}, []string{"credsFile", "no such file"}},
		"no seed":        {map[string]any{"url": "nats://host", "nkeySeedFile": junk}, []string{"nkeySeedFile", "SU"}},
		"large creds":    {map[string]any{"url": "nats://host", "credsFile": large}, []string{"credsFile", "32 MB"}},
		"large seed":     {map[string]any{"url": "nats://host", "nkeySeedFile": large}, []string{"nkeySeedFile", "32 MB"}},
		"ca":             {map[string]any{"url": "nats://host", "caFile": junk}, []string{"caFile", "PEM"}},
		"cert alone":     {map[string]any{"url": "nats://host", "certFile": junk}, []string{"keyFile"}},
		"cert":           {map[string]any{"url": "nats://host", "certFile": junk, "keyFile": junk}, []string{"certFile"}},
		"stream prefix":  {map[string]any{"url": "nats://host", "streamPrefix": "a.b"}, []string{"streamPrefix", "a.b"}},
		"subject prefix": {map[string]any{"url": "nats://host", "subjectPrefix": "a..b"}, []string{"subjectPrefix"}},
		"wildcard":       {map[string]any{"url": "nats://host", "subjectPrefix": "a.*"}, []string{"subjectPrefix"}},
		"inbox":          {map[string]any{"url": "nats://host", "inboxPrefix": ">"}, []string{"inboxPrefix"}},
		"domain":         {map[string]any{"url": "nats://host", "domain": "a.b"}, []string{"domain"}},
		"namespace":      {map[string]any{"url": "nats://host", "namespace": strings.Repeat("x", 201)}, []string{"namespace"}},
	} {
		t.Run(name, func(t *testing.T) { refusedWith(t, c.o, store.ErrInvalid, c.words...) })
	}
}

// A URL may hold a password, so errors must not repeat it.
func TestURLIsNotRepeated(t *testing.T) {
	for _, url := range []string{"http://u:secret@host", "nats://u:secret%zz@host", "nats://u:secret@:4222", "nats://u:secret@host/x", "secret://"} {
		_, err := tryOpen(t, map[string]any{"url": url})
		if err == nil || (strings.Contains(err.Error(), "secret") && url != "secret://") {
			t.Errorf("%s: error = %v, want one without the password", url, err)
		}
	}

	_, err := tryOpen(t, map[string]any{"url": "nats://u:secret@" + port.RefusingAddr(t)})
	if err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("unreachable server: error = %v, want one without the password", err)
	}
}

func TestUnreachable(t *testing.T) {
	t.Parallel()
	silent := newProxy(t, shared.URL(t))
	silent.dropResponses.Store(true)
	for name, c := range map[string]struct{ url, words string }{
		"nobody listens":  {"nats://" + port.RefusingAddr(t), "no server listens"},
		"no such host":    {"nats://no..such.host", "can't be resolved"},
		"nothing answers": {silent.url(), "no answer in time"},
	} {
		t.Run(name, func(t *testing.T) {
			start := time.Now()
			refusedWith(t, map[string]any{"url": c.url}, store.ErrNotApplied, c.words)
			if took := time.Since(start); took > connectTimeout+10*time.Second { // allows for a busy machine
				inconclusive.Errorf(t, "it took %v", took)
			}
		})
	}

	t.Run("the caller gives up", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		b := newClaims(testEnv(t))
		start := time.Now()
		err := b.Configure(ctx, config(t, map[string]any{"url": silent.url()}))
		if !errors.Is(err, store.ErrNotApplied) {
			t.Errorf("Configure = %v after %v, want ErrNotApplied", err, time.Since(start))
		} else if time.Since(start) > connectTimeout {
			inconclusive.Errorf(t, "%v after %v", err, time.Since(start))
		}

		// End the background connection attempt, so that the leak check does not report it.
		silent.Disconnect()
	})
}

func TestJetStreamIsOff(t *testing.T) {
	s := ownServer(t, "")
	refusedWith(t, map[string]any{"url": s.url}, store.ErrNotApplied, "JetStream is off", "-js")
}

func TestAccountWithoutJetStream(t *testing.T) {
	s := ownServer(t, `
		jetstream: enabled
		accounts: {A: {jetstream: enabled, users: [{user: a, password: p}]}, B: {users: [{user: b, password: p}]}}`)
	open(t, map[string]any{"url": s.url, "user": "a", "password": "p"})
	refusedWith(t, map[string]any{"url": s.url, "user": "b", "password": "p"}, store.ErrNotApplied, "JetStream")
}

func TestAccountLimits(t *testing.T) {
	s := ownServer(t, `
		jetstream: enabled
		accounts: {
			A: {jetstream: {max_streams: 1}, users: [{user: a, password: p}]}
			C: {jetstream: {max_file: 4K}, users: [{user: c, password: p}]}
		}`)
	refusedWith(t, map[string]any{"url": s.url, "user": "a", "password": "p"}, store.ErrNotApplied, "maximum number of streams", "two with claims")

	// A full store rejects new claims and keeps the existing ones.
	b := open(t, map[string]any{"url": s.url, "user": "c", "password": "p"})
	var won []store.ClaimRequest
	for i := range 200 {
		q := claimOf("j", noon+int64(i))
		a, err := b.Claim(t.Context(), q)
		if err != nil {
			if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "limit") {
				t.Fatalf("a full store: %v; want not applied, and the limit named", err)
			}
			break
		}
		if a.Verdict != store.VerdictWon {
			t.Fatalf("claim %d = %+v, want won", i, a)
		}
		won = append(won, q)
	}
	if len(won) == 0 || len(won) == 200 {
		t.Fatalf("%d of 200 claims were won; want the store to fill up after some of them", len(won))
	}

	for _, q := range won {
		mustClaim(t, b, q, store.VerdictWon) // again
		other := claimOf("j", q.Slot)
		mustClaim(t, b, other, store.VerdictFinished)
	}
}

// TestSetUpRetriesTransientErrors checks that set-up survives the errors and missing responses of a
// cluster that is creating streams or electing leaders.
func TestSetUpRetriesTransientErrors(t *testing.T) {
	missing := refusalOf(10059, "stream not found")
	for name, c := range map[string]struct {
		early   []string
		created string
	}{
		"another instance is making the stream":  {[]string{missing, missing, missing}, refusalOf(10058, "stream name already in use")},
		"a server is not there yet":              {[]string{missing, missing}, refusalOf(10005, "no suitable peers for placement, peer offline")},
		"no leader":                              {[]string{refusalOf(10008, "JetStream system temporarily unavailable")}, ""},
		"a leader that was lost does not answer": {[]string{""}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, o := startFake(t, c.early...)
			f.created = c.created
			open(t, o)
		})
	}
}

// TestSetUpOutlivesConnection checks that set-up continues on the next connection if the first one
// is lost.
func TestSetUpOutlivesConnection(t *testing.T) {
	f, o := startFake(t, "")
	p := newProxy(t, o["url"].(string))
	o["url"] = p.url()
	var once sync.Once
	f.serve("$JS.API.STREAM.INFO.*", func(*nats.Msg) string {
		once.Do(p.Disconnect)
		return ""
	})

	open(t, o)
}

// streamState returns a stream's configuration as text, so that tests can check that it is
// unchanged.
func streamState(t *testing.T, js jetstream.JetStream, stream string) string {
	t.Helper()
	s, err := js.Stream(t.Context(), stream)
	if err != nil {
		return err.Error()
	}

	b, err := json.Marshal(s.CachedInfo().Config)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestStreamsOfOthers(t *testing.T) {
	url := shared.URL(t)
	js := admin(t, url)
	t.Run("same name", func(t *testing.T) {
		for _, kind := range []string{"claims", "history"} {
			o := options(t)
			name := "anarchon_" + o["namespace"].(string) + "_" + kind
			if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name + ".x"}}); err != nil {
				testerr.Fatal(t, err)
			}

			before := streamState(t, js, name)
			refusedWith(t, o, store.ErrNotApplied, name, "another program", "streamPrefix")
			if after := streamState(t, js, name); after != before {
				t.Errorf("the stream was\n%s\nand is\n%s", before, after)
			}

			if kind == "history" {
				if got := streamState(t, js, strings.Replace(name, "history", "claims", 1)); !strings.Contains(got, "not found") {
					t.Errorf("a claims stream was created although startup failed: %s", got)
				}
			}
		}
	})

	t.Run("same subjects", func(t *testing.T) {
		o := options(t)
		name := "orders_" + o["namespace"].(string)
		subjects := []string{"anarchon." + o["namespace"].(string) + ".>"}
		if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: subjects}); err != nil {
			testerr.Fatal(t, err)
		}
		refusedWith(t, o, store.ErrNotApplied, name, "subjectPrefix")
	})

	t.Run("ours, with another streamPrefix", func(t *testing.T) {
		o := options(t)
		b := open(t, o)
		o["streamPrefix"] = "other"
		refusedWith(t, o, store.ErrNotApplied, b.settings.layout.claims, "streamPrefix")
	})

	t.Run("another namespace", func(t *testing.T) {
		o := options(t)
		b := open(t, o)
		editStream(t, js, b.settings.layout.claims, func(c *jetstream.StreamConfig) { c.Metadata[metaNamespace] = "other" })
		refusedWith(t, o, store.ErrNotApplied, b.settings.layout.claims, "other")
	})
}

func TestNewerFormat(t *testing.T) {
	js := admin(t, shared.URL(t))
	for _, kind := range []string{roleClaims, roleHistory} {
		o := options(t)
		b := open(t, o)
		mustClaim(t, b, claimOf("j", noon), store.VerdictWon)

		name := "anarchon_" + o["namespace"].(string) + "_" + kind
		editStream(t, js, name, func(c *jetstream.StreamConfig) { c.Metadata[metaFormat] = "2" })
		before := streamState(t, js, name)
		refusedWith(t, o, store.ErrStoreFormat, "format 2", "1 to 1", name)
		if after := streamState(t, js, name); after != before {
			t.Errorf("the stream was\n%s\nand is\n%s", before, after)
		}

		editStream(t, js, name, func(c *jetstream.StreamConfig) { c.Metadata[metaFormat] = "two" })
		refusedWith(t, o, store.ErrNotApplied, "two")

		// Metadata that a later version added must be preserved.
		editStream(t, js, name, func(c *jetstream.StreamConfig) {
			c.Metadata[metaFormat] = "1"
			c.Metadata["anarchon.later"] = "kept"
		})
		open(t, o)
		s, err := js.Stream(t.Context(), name)
		if err != nil {
			t.Fatalf("stream %s: %v", name, err)
		}
		if got := s.CachedInfo().Config.Metadata["anarchon.later"]; got != "kept" {
			t.Errorf("stream %s: metadata anarchon.later = %q, want kept", name, got)
		}
	}
}

func TestDescribe(t *testing.T) {
	o := options(t)
	o["duplicateWindow"] = "7m"
	b := open(t, o)
	d, err := b.Describe(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}

	if d.Kind != store.KindClaimOnly {
		t.Errorf("Kind = %v, want claim-only", d.Kind)
	}
	if want := (store.Memory{Window: 7 * time.Minute}); d.Memory != want {
		t.Errorf("Memory = %+v, want %+v", d.Memory, want)
	}
	if d.Clock != store.ClockNone {
		t.Errorf("Clock = %v, want none", d.Clock)
	}
	if !d.Fenced {
		t.Error("Fenced = false, want true")
	}
	if !d.History {
		t.Error("History = false, want true")
	}
	if d.Format != 1 {
		t.Errorf("Format = %d, want 1", d.Format)
	}

	// A job whose MaxLate exceeds the window is refused with an error that names duplicateWindow.
	_, _, err = core.CheckTiming(core.Timing{MaxLate: 7 * time.Minute}, time.Hour, d)
	if err == nil || !strings.Contains(err.Error(), "(duplicateWindow)") {
		t.Errorf("CheckTiming = %v, want an error that names duplicateWindow", err)
	}

	words := func(d store.Description) string { return strings.Join(d.Warnings, "\n") }
	for _, w := range []string{"sync_interval: always", "replicas"} {
		if !strings.Contains(words(d), w) {
			t.Errorf("the warnings do not contain %q:\n%s", w, words(d))
		}
	}
	if strings.Contains(words(d), "is stored in memory") {
		t.Errorf("a stream on disk:\n%s", words(d))
	}

	o = options(t)
	o["storage"] = "memory"
	d, _ = open(t, o).Describe(t.Context())
	if !strings.Contains(words(d), "is stored in memory") {
		t.Errorf("a stream in memory:\n%s", words(d))
	}

	again, _ := open(t, o).Describe(t.Context())
	if !reflect.DeepEqual(d, again) {
		t.Errorf("two instances describe\n%+v\n%+v", d, again)
	}
}

func TestCloseUnconfigured(t *testing.T) {
	var b storekit.Backend = New(testEnv(t))
	if err := b.Close(t.Context()); err != nil {
		testerr.Error(t, err)
	}
}
