package telemetry

import (
	"context"
	"errors"
	"io"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

type quotaError string

func (e quotaError) Error() string { return string(e) }

// runOnce runs a job that returns result, and returns the error that the history keeps.
func runOnce(t *testing.T, p probe, result error) string {
	s, err := core.New(p.Attach(coretest.NewStore(store.KindLease), core.Options{Timing: core.Timing{CatchUp: core.Disabled}}))
	if err != nil {
		t.Fatal(err)
	}
	err = s.Add(core.Job{Name: "j", Schedule: core.Every(time.Hour), Handler: func(context.Context, core.Run) error { return result }})
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Minute)
	defer cancel()
	if err := s.Run(ctx); err != nil {
		t.Fatal(err)
	}

	history, err := s.History(t.Context(), "j", 1)
	if err != nil || len(history) == 0 {
		t.Fatalf("History = %v, %v; want an attempt", history, err)
	}
	return history[0].Error
}

func TestSpanHasTheTextOfTheHistory(t *testing.T) {
	for _, test := range []struct {
		err      error
		wantType string
	}{
		{&url.Error{Op: "Post", URL: "https://chat.example.com/hooks/t0ken", Err: io.EOF}, "*url.Error"},
		{quotaError("db://app:t0ken@db: \xff is full"), scope + ".quotaError"},
		{errors.New(strings.Repeat("ä", 1500) + "t0ken" + strings.Repeat("z", 1500)), "*errors.errorString"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProbe(t, Config{})
			stored := runOnce(t, p, test.err)
			if strings.Contains(stored, "t0ken") {
				t.Fatalf("the history has the secret: %.100q", stored)
			}

			span := p.spans.Ended()[0]
			if got := span.Status().Description; got != stored {
				t.Errorf("status = %.100q, want %.100q", got, stored)
			}

			attrs := map[string]string{}
			for _, event := range span.Events() {
				for _, a := range event.Attributes {
					attrs[event.Name+" "+string(a.Key)] = a.Value.AsString()
				}
			}
			if got := attrs["exception exception.message"]; got != stored {
				t.Errorf("exception.message = %.100q, want %.100q", got, stored)
			}
			if got := attrs["exception exception.type"]; got != test.wantType {
				t.Errorf("exception.type = %q, want %q", got, test.wantType)
			}
		})
	}
}

func TestSpanHidesTheSecretOfACancellation(t *testing.T) {
	p := newProbe(t, Config{})
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("db://app:t0ken@db is down"))
	_ = p.Handler(func(context.Context, core.Run) error { return nil })(ctx, core.Run{Job: "j"})

	got := p.spans.Ended()[0].Events()[0].Attributes[0].Value.AsString()
	if want := "db://app:[secret]@db is down"; got != want {
		t.Errorf("anarchon.cause = %q, want %q", got, want)
	}
}
