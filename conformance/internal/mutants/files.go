package mutants

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// files is a set of named stores. It adds what the model lacks: a format version, and unknown
// fields as a later version would write them.
type files struct {
	options  model.Options
	mutation fileMutation

	mu     sync.Mutex
	byName map[string]*file
}

// fileMutation selects a bug in how the stores are opened or written.
type fileMutation uint8

const (
	filesGood       fileMutation = iota
	openNewer                    // the format version is not checked
	touchNewer                   // a newer format is rejected only after setup has written to it
	newerUnnamed                 // a newer format is rejected with an error whose only digits are in an address
	dropUnknown                  // a finish rewrites the record and drops unknown fields
	setUpInTwoSteps              // concurrent setups each create their own store
	damageIsNone                 // a corrupt record is treated as absent
	damageUnclaimed              // a claim treats a corrupt record as absent
)

// file is one named store.
type file struct {
	*model.Store
	format  int
	unknown []string        // the fields that kit.Unknown added
	touched int             // writes by an Open that then refused the store; see touchNewer
	jobs    map[string]bool // jobs claimed so far; kit.Damage moves them to damaged
	damaged map[string]bool
	blank   store.Store // empty store that serves claims of damaged jobs under damageUnclaimed
}

func (m fileMutation) apply(r *rig) { r.Fresh.(*files).mutation = m }

// Open opens the named store and creates it on first use.
func (f *files) Open(name string) (store.Store, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	stored := f.byName[name]
	if stored == nil || f.mutation == setUpInTwoSteps {
		stored = &file{Store: model.New(f.options), format: 1, jobs: map[string]bool{}}
		f.byName[name] = stored
	}

	if stored.format > 1 && f.mutation != openNewer {
		if f.mutation == touchNewer {
			stored.touched++
		}
		if f.mutation == newerUnnamed {
			return nil, fmt.Errorf("%w: 127.0.0.1:5432, /data/1/2.db", store.ErrStoreFormat)
		}
		return nil, fmt.Errorf("%w: it has format %d, this plugin knows 1", store.ErrStoreFormat, stored.format)
	}
	return &wrap.Store{To: stored.Store, By: f.serve(stored)}, nil
}

// Tamper modifies the named store directly, bypassing the protocol.
func (f *files) Tamper(name string, what kit.Tampering) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	stored := f.byName[name]
	switch what {
	case kit.Newer:
		stored.format++
		return nil, nil
	case kit.Damage:
		if f.mutation == damageIsNone {
			stored.Store = model.New(f.options)
		} else {
			stored.damaged = stored.jobs
			stored.jobs = map[string]bool{}
			stored.blank = model.New(f.options)
		}
		return []string{"all records"}, nil
	case kit.Unknown:
		stored.unknown = []string{"a field of every run", "a field of every job"}
		return stored.unknown, nil
	}

	dump := []string{fmt.Sprintf("format %d", stored.format), fmt.Sprintf("touched %d", stored.touched)}
	return slices.Concat(dump, stored.unknown), nil
}

// serve rejects writes to jobs whose records are corrupt, and tracks which jobs have been claimed.
func (f *files) serve(stored *file) wrap.Func {
	return func(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
		f.mu.Lock()
		defer f.mu.Unlock()

		var job string
		switch q := request.(type) {
		case store.ClaimRequest:
			if stored.damaged[q.Job] && f.mutation == damageUnclaimed {
				return stored.blank.Claim(ctx, q)
			}
			job = q.Job
			stored.jobs[job] = true
		case store.HeartbeatRequest:
			job = q.Job
		case store.FinishRequest:
			job = q.Job
			if f.mutation == dropUnknown {
				stored.unknown = nil
			}
		}

		if stored.damaged[job] {
			return nil, fmt.Errorf("%w: the record of %q can't be read", store.ErrNotApplied, job)
		}
		return do(ctx)
	}
}
