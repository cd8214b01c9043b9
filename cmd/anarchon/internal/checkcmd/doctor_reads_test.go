package checkcmd

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// failingReads is a store on which one kind of read fails with err.
type failingReads struct {
	*model.Store
	read string
	err  error
}

func (s failingReads) GetControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	if s.read == "control" {
		return store.GetControlAnswer{}, s.err
	}
	return s.Store.GetControl(ctx, req)
}

func (s failingReads) Unfinished(ctx context.Context, req store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	if s.read == "recall" && len(req.Jobs) > 0 {
		return store.UnfinishedAnswer{}, s.err
	}
	return s.Store.Unfinished(ctx, req)
}

func (s failingReads) Jobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	if s.read == "jobs" && len(req.Jobs) > 0 {
		return store.JobsAnswer{}, s.err
	}
	return s.Store.Jobs(ctx, req)
}

func (s failingReads) History(ctx context.Context, req store.HistoryRequest) (store.HistoryAnswer, error) {
	if s.read == "history" {
		return store.HistoryAnswer{}, s.err
	}
	return s.Store.History(ctx, req)
}

func TestDoctorMakesTheReadsOfAnInstance(t *testing.T) {
	s := model.New(model.Options{})
	desc, err := s.Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	forbidden := errors.New("this command is not allowed from a script")
	for _, read := range []string{"control", "recall", "jobs", "history"} {
		failing := failingReads{Store: s, read: read, err: forbidden}
		if _, err := diagnose(t.Context(), failing, desc, nil); !errors.Is(err, forbidden) {
			t.Errorf("with a failing %s read, the error is %v; want %v", read, err, forbidden)
		}

		unsupported := failingReads{Store: s, read: read, err: store.ErrUnsupported}
		if r, err := diagnose(t.Context(), unsupported, desc, nil); err != nil || r.NamespaceRecord != "" {
			t.Errorf("with an unsupported %s read, the result is %q, %v; want neither a warning nor an error", read, r.NamespaceRecord, err)
		}
	}

	damage := store.PutControlRequest{Records: []store.ControlRecord{{Key: control.NamespaceKey, Value: "[]"}}}
	if _, err := s.PutControl(t.Context(), damage); err != nil {
		t.Fatal(err)
	}

	r, err := diagnose(t.Context(), s, desc, nil)
	var out strings.Builder
	r.Print(&out)
	if err != nil || r.verdict() != nil || !strings.Contains(out.String(), "damaged") {
		t.Errorf("with a damaged namespace record, the errors are %v and %v; want none, and a warning in:\n%s", err, r.verdict(), &out)
	}
}
