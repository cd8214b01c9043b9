package core

import (
	"context"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
)

// The store calls of the controller.
var (
	readControlMethod = storeMethod[struct{}, store.GetControlRequest, store.GetControlAnswer]{
		func(s store.Store, ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
			return store.GetControl(ctx, s, req)
		},
		func(m *machine, now instant, _ struct{}, ans store.GetControlAnswer, err error) {
			m.controlReadAnswered(now, ans, err)
		},
	}
	writeControlMethod = storeMethod[struct{}, store.PutControlRequest, store.PutControlAnswer]{
		func(s store.Store, ctx context.Context, req store.PutControlRequest) (store.PutControlAnswer, error) {
			return store.PutControl(ctx, s, req)
		},
		func(m *machine, now instant, _ struct{}, ans store.PutControlAnswer, err error) {
			m.controlWriteAnswered(now, ans, err)
		},
	}
	requestHistoryMethod = storeMethod[*requestCheck, store.HistoryRequest, store.HistoryAnswer]{store.Store.History, (*machine).requestHistoryAnswered}
)

// performControl executes an action of the controller.
func (d *driver) performControl(a *action) {
	switch a.kind {
	case doReadControl:
		send(d, a.timeout, &readControlMethod, struct{}{}, store.GetControlRequest{Keys: []string{control.NamespaceKey}})
	case doWriteControl:
		send(d, a.timeout, &writeControlMethod, struct{}{}, store.PutControlRequest{Records: []store.ControlRecord{*a.record}})
	case doRequestHistory:
		send(d, a.timeout, &requestHistoryMethod, a.check, store.HistoryRequest{Job: a.check.run.Job, Limit: requestHistory})
	}
}
