package natsstore

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestClassifyRefusal(t *testing.T) {
	for _, c := range []struct {
		code jetstream.ErrorCode
		text string
		want refusalKind
	}{
		{10071, "wrong last sequence: 7", refusalConflict},
		{10164, "wrong last sequence", refusalInFlight},
		{10077, "maximum messages per subject exceeded", refusalNotStored},
		{10077, "maximum messages exceeded", refusalNotStored},
		{10077, "maximum bytes exceeded", refusalNotStored},
		{10077, "message too large", refusalNotStored},
		{10077, "write /data/1.blk: no space left on device", refusalAmbiguous},
		{10077, "store is closed", refusalAmbiguous},
		{10047, "insufficient storage resources available", refusalNotStored},
		{10008, "JetStream system temporarily unavailable", refusalNotStored},
		{10060, "expected stream does not match", refusalNotStored},
		{10167, "too many requests", refusalNotStored},
		{10999, "a code of a later server", refusalAmbiguous},
	} {
		e := &jetstream.APIError{ErrorCode: c.code, Description: c.text}
		if got := classifyRefusal(e); got != c.want {
			t.Errorf("%d %q: %d; want %d", c.code, c.text, got, c.want)
		}

		err := refusalError(e)
		wantUnknown := c.want == refusalAmbiguous
		if errors.Is(err, store.ErrUnknown) != wantUnknown || store.IsUnknown(err) != wantUnknown {
			t.Errorf("%d %q: error = %v; want unknown: %v", c.code, c.text, err, wantUnknown)
		}
	}
}

func TestPublishErrors(t *testing.T) {
	for err, sent := range map[error]bool{
		nats.ErrReconnectBufExceeded: false,
		nats.ErrConnectionClosed:     false,
		nats.ErrMaxPayload:           false,
		errors.New("write: broken"):  true,
		nats.ErrTimeout:              true,
	} {
		if got := publishError(err); store.IsUnknown(got) != sent {
			t.Errorf("publishError(%v) = %v; want an unknown outcome: %v", err, got, sent)
		}
	}
}

func TestFullDiskIsUnavailableAtSetUp(t *testing.T) {
	for description, want := range map[string]bool{"error creating store for stream": true, "another failure": false} {
		err := setUpOrReadError("create stream", &jetstream.APIError{ErrorCode: codeCreateFailed, Description: description})
		if errors.Is(err, store.ErrUnavailable) != want {
			t.Errorf("%v: unavailable is %v; want %v", err, !want, want)
		}
	}
}

// TestClassesAreNotMixed checks that a reclassified error matches only its new class.
func TestClassesAreNotMixed(t *testing.T) {
	inner := unknown("no answer")
	if err := asRead(inner); !errors.Is(err, store.ErrNotApplied) || errors.Is(err, store.ErrUnknown) {
		t.Errorf("asRead = %v, want only ErrNotApplied", err)
	}
	if err := asUnknown("doing", notApplied("not sent")); !store.IsUnknown(err) || errors.Is(err, store.ErrNotApplied) {
		t.Errorf("asUnknown = %v, want only ErrUnknown", err)
	}
	if asRead(nil) != nil {
		t.Error("asRead(nil) returned an error")
	}
}

func TestCheckServer(t *testing.T) {
	for version, want := range map[string]struct{ refused, warned bool }{
		"2.9.25":        {refused: true},
		"2.10.0":        {refused: true},
		"2.10.15":       {refused: true},
		"2.10.16":       {warned: true},
		"2.10.22":       {warned: true},
		"2.10.23":       {},
		"2.10.27":       {},
		"2.15.1":        {},
		"2.15.0-dev":    {},
		"v2.15.1":       {},
		"3.0.0":         {},
		"":              {warned: true},
		"a later build": {warned: true},
	} {
		warning, err := checkServer(version)
		if (err != nil) != want.refused {
			t.Errorf("%q: error = %v; want an error: %v", version, err, want.refused)
		}
		if (warning != "") != want.warned {
			t.Errorf("%q: warning = %q; want a warning: %v", version, warning, want.warned)
		}
		if err != nil && (!errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), oldestServer)) {
			t.Errorf("%q: error = %v; want ErrNotApplied that names %s", version, err, oldestServer)
		}
	}
}

// TestClusterWarnings checks the warnings about the two risks that replication does not remove:
// delayed syncs, and replicas that diverge before NATS 2.11.
func TestClusterWarnings(t *testing.T) {
	s := testSettings(t)
	for _, c := range []struct {
		version    string
		replicas   int
		mayDiverge bool
	}{{"2.10.27", 3, true}, {"2.10.27", 1, false}, {"2.11.0", 3, false}, {"2.15.1", 3, false}} {
		claims := s.claimsConfig(7)
		claims.Replicas = c.replicas
		said := strings.Join(collectWarnings(s, c.version, nil, claims, s.historyConfig()), "\n")

		if got := strings.Contains(said, "upgrade the servers to 2.11 or newer"); got != c.mayDiverge {
			t.Errorf("NATS %s, %d replicas: warning about diverging replicas: %v; want %v", c.version, c.replicas, got, c.mayDiverge)
		}
		if !strings.Contains(said, "sync_interval: always") || strings.Contains(said, "or replicas") {
			t.Errorf("NATS %s, %d replicas: the warnings must recommend sync_interval: always, and not replicas as an alternative:\n%s",
				c.version, c.replicas, said)
		}
	}
}

// A timeout shows no election, and callTimeout does not apply to the set-up.
func TestTimeoutNamesItsRemedy(t *testing.T) {
	read := setUpOrReadError("list the subjects", context.DeadlineExceeded)
	if !strings.Contains(read.Error(), "raise the option callTimeout") {
		t.Errorf("error of a read = %q, want the advice to raise callTimeout", read)
	}
	if strings.Contains(read.Error(), "cluster") {
		t.Errorf("error of a read = %q, want no blame on a cluster", read)
	}

	if setUp := withSetUpRemedy(stripClass(read)); strings.Contains(setUp.Error(), "callTimeout") {
		t.Errorf("error of the set-up = %q, want no callTimeout in it", setUp)
	}
}
