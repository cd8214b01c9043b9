package mutants

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wrap"
)

// files are stores by name, each with a format and with fields that a later
// version wrote. The rules are the model's, which has neither.
type files struct {
	options model.Options
	bend    fileBend

	mu     sync.Mutex
	byName map[string]*file
}

// fileBend is what is wrong with the way in which the stores are opened and
// written.
type fileBend uint8

const (
	filesGood       fileBend = iota
	openNewer                // a newer format is not looked at
	touchNewer               // it is refused after the set-up was made anew
	dropUnknown              // a finish writes the record whole
	setUpInTwoSteps          // two who set it up at once each make their own
	damageIsNone             // a record that can't be read is taken for none
	damageUnclaimed          // a claim takes a record that can't be read for none
)

type file struct {
	*model.Store
	format  int
	unknown []string
	touched int
	jobs    map[string]bool // those that a claim named; with damaged their records can't be read
	damaged map[string]bool
	blank   store.Store // what damageUnclaimed takes for the damaged records
}

func (b fileBend) bend(r *rig) { r.Fresh.(*files).bend = b }

// Open opens a store, which is new the first time.
func (f *files) Open(name string) (store.Store, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	x := f.byName[name]
	if x == nil || f.bend == setUpInTwoSteps {
		x = &file{Store: model.New(f.options), format: 1, jobs: map[string]bool{}}
		f.byName[name] = x
	}
	if x.format > 1 && f.bend != openNewer {
		if f.bend == touchNewer {
			x.touched++
		}
		return nil, fmt.Errorf("%w: it has format %d, this plugin knows 1", store.ErrStoreFormat, x.format)
	}
	return &wrap.Store{To: x.Store, By: f.serve(x)}, nil
}

// Tamper changes a store past its rules.
func (f *files) Tamper(name string, what kit.Tampering) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	x := f.byName[name]
	switch what {
	case kit.Newer:
		x.format++
		return nil, nil
	case kit.Damage:
		if f.bend == damageIsNone {
			x.Store = model.New(f.options)
		} else {
			x.damaged, x.jobs, x.blank = x.jobs, map[string]bool{}, model.New(f.options)
		}
		return []string{"all records"}, nil
	case kit.Unknown:
		x.unknown = []string{"a field of every run", "a field of every job"}
		return x.unknown, nil
	}
	return slices.Concat([]string{fmt.Sprintf("format %d", x.format), fmt.Sprintf("touched %d", x.touched)}, x.unknown), nil
}

// serve refuses to write a job whose record can't be read; a claim notes that there is one.
func (f *files) serve(x *file) wrap.Func {
	return func(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		var job string
		switch q := request.(type) {
		case store.ClaimRequest:
			if x.damaged[q.Job] && f.bend == damageUnclaimed {
				return x.blank.Claim(ctx, q)
			}
			job, x.jobs[q.Job] = q.Job, true
		case store.HeartbeatRequest:
			job = q.Job
		case store.FinishRequest:
			if job = q.Job; f.bend == dropUnknown {
				x.unknown = nil
			}
		}
		if x.damaged[job] {
			return nil, fmt.Errorf("%w: the record of %q can't be read", store.ErrNotApplied, job)
		}
		return do(ctx)
	}
}
