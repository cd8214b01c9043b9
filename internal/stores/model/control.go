package model

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

var _ store.Controller = (*Store)(nil)

type controlKey struct{ namespace, key string }

// GetControl implements [store.Controller]. The records are sorted by key.
func (s *Store) GetControl(ctx context.Context, req store.GetControlRequest) (a store.GetControlAnswer, err error) {
	err = s.atomically(ctx, cmp.Or(s.requireLeaseStore(), req.Validate()), &a.Now, func(int64) error {
		if len(req.Keys) == 0 {
			a.Records, a.Next = s.listControl(req)
			return nil
		}

		keys := slices.Sorted(slices.Values(req.Keys))
		for _, key := range slices.Compact(keys) {
			if r, ok := s.control[controlKey{namespace: s.namespace, key: key}]; ok {
				a.Records = append(a.Records, r)
			}
		}
		return nil
	})
	return a, err
}

// listControl returns one page of records. The cursor is the last key of the page.
func (s *Store) listControl(req store.GetControlRequest) (page []store.ControlRecord, next string) {
	for k, r := range s.control {
		if k.namespace == s.namespace && strings.HasPrefix(k.key, req.Prefix) && k.key > req.Page {
			page = append(page, r)
		}
	}

	slices.SortFunc(page, func(a, b store.ControlRecord) int { return cmp.Compare(a.Key, b.Key) })
	if len(page) > req.Limit {
		return page[:req.Limit], page[req.Limit-1].Key
	}
	return page, ""
}

// PutControl implements [store.Controller].
func (s *Store) PutControl(ctx context.Context, req store.PutControlRequest) (a store.PutControlAnswer, err error) {
	err = s.atomically(ctx, cmp.Or(s.requireLeaseStore(), req.Validate()), &a.Now, func(int64) error {
		if s.control == nil {
			s.control = map[controlKey]store.ControlRecord{}
		}

		a.Written = make([]bool, len(req.Records))
		for i, r := range req.Records {
			key := controlKey{namespace: s.namespace, key: r.Key}
			a.Written[i] = s.control[key].Version == r.Version
			if a.Written[i] {
				r.Version++
				s.control[key] = r
			}
		}
		return nil
	})
	return a, err
}
