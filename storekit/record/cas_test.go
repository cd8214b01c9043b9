package record

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// cellMemory is a minimal in-memory Cells. It uses the clock of the embedded memory.
type cellMemory struct {
	*memory
	mu    sync.Mutex
	cells map[string]Cell
	rev   uint64
	gets  int
	sets  int
	lists int

	set func(r Record, write func()) error // intercepts Set; calling write applies it
}

func newCells(now int64) *cellMemory {
	return &cellMemory{memory: newMemory(now), cells: map[string]Cell{}}
}

func (m *cellMemory) Now(context.Context) (int64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.now, nil
}

func (m *cellMemory) Get(_ context.Context, keys []string) (found []Cell, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(keys) == 0 {
		return nil, errors.New("Get was called without keys")
	}

	m.gets++
	for _, k := range keys {
		if c, ok := m.cells[k]; ok {
			found = append(found, c)
		}
	}
	return found, nil
}

// Unchanged needs only a read, because cellMemory timestamps and commits a write in one step.
func (m *cellMemory) Unchanged(ctx context.Context, key string, rev uint64) error {
	found, err := m.Get(ctx, []string{key})
	var current uint64 // 0 if the key does not exist
	if len(found) > 0 {
		current = found[0].Rev
	}
	if current != rev {
		return ErrChanged
	}
	return err
}

func (m *cellMemory) Set(_ context.Context, r Record, rev uint64) (newRev uint64, err error) {
	m.mu.Lock()
	m.sets++
	set := m.set
	m.mu.Unlock()

	write := func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if rev != AnyRev && m.cells[r.Key].Rev != rev {
			err = ErrChanged
			return
		}
		m.rev++
		newRev = m.rev
		m.cells[r.Key] = Cell{Record: r, Rev: m.rev, Time: m.now}
	}

	if set != nil {
		if lost := set(r, write); lost != nil {
			return 0, lost
		}
		return newRev, err
	}
	write()
	return newRev, err
}

func (m *cellMemory) Keys(_ context.Context, prefix string) (keys []string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lists++
	for k, c := range m.cells {
		if strings.HasPrefix(k, prefix) && len(c.Data) > 0 {
			keys = append(keys, k)
		}
	}
	return keys, nil
}

// A grant takes three round trips and a refusal two, and the size of a write does not grow with the
// history.
func TestCellCosts(t *testing.T) {
	leaveRaceToNightly(t)
	m := newCells(noon)
	b := open(t, Steps(m), "n")

	maxCellSize, costlyGrants := 0, 0
	for n := range int64(1000) {
		q := newClaim("j", noon+n)
		q.HistorySize = 300
		m.gets = 0
		m.sets = 0
		a := mustWin(t, b, q)
		if m.gets != 2 || m.sets != 2 {
			costlyGrants++ // occasionally ended runs are flushed, or the oldest keys are listed
		}

		m.gets = 0
		m.sets = 0
		other := q
		other.ID = store.NewClaimID()
		if r, err := b.Claim(t.Context(), other); err != nil || r.Verdict != store.VerdictRunning {
			t.Fatalf("second claim = %+v, %v; want running", r, err)
		}
		if m.gets != 2 || m.sets != 0 {
			t.Fatalf("a refusal took %d reads and %d writes; want only two reads", m.gets, m.sets)
		}

		mustFinish(t, b, q, a.Token)
		maxCellSize = max(maxCellSize, len(m.cells["job.n.j"].Data))
	}

	if costlyGrants > 250 {
		t.Errorf("%d of 1000 grants needed more than one read, one write, and one read of the write's time", costlyGrants)
	}
	if m.lists > 60 {
		t.Errorf("the keys of the history were listed %d times, while 700 runs were trimmed", m.lists)
	}
	if maxCellSize > 10_000 {
		t.Errorf("a job's cell has up to %d bytes", maxCellSize)
	}

	if h, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1000}); err != nil || len(h.Attempts) != 300 {
		t.Errorf("the history has %d attempts, %v; want 300", len(h.Attempts), err)
	}
	if keys, _ := m.Keys(t.Context(), ""); len(keys) > 300+2*flushRecords {
		t.Errorf("%d records are left", len(keys))
	}
}

// A recall that names thousands of jobs reads only those that exist.
func TestCellRecallOfMany(t *testing.T) {
	m := newCells(noon)
	b := open(t, Steps(m), "n")
	mustWin(t, b, newClaim("job 7", noon))
	var names []string
	for n := range 5000 {
		names = append(names, fmt.Sprint("job ", n))
	}

	for _, some := range [][]string{names, names[1000:]} {
		m.gets = 0
		u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: some})
		if err != nil {
			t.Fatalf("recall of %d names: %v", len(some), err)
		}

		want := 0
		if len(some) == len(names) { // only the whole list includes job 7
			want = 1
		}
		if len(u.Runs) != want {
			t.Errorf("recall of %d names: Runs = %+v, want %d", len(some), u.Runs, want)
		}
		if u.Now != noon {
			t.Errorf("recall of %d names: Now = %d, want noon", len(some), u.Now)
		}
		if m.gets != want {
			t.Errorf("recall of %d names took %d reads, want %d", len(some), m.gets, want)
		}
	}
}

// A process that stalled during a flush may recreate a run that was already trimmed. The run is
// trimmed again.
func TestCellRecreatedRunIsTrimmedAgain(t *testing.T) {
	m := newCells(noon)
	b := open(t, Steps(m), "n")
	var flushedRun Cell
	for n := range int64(100) {
		q := newClaim("j", noon+n)
		q.HistorySize = 20
		mustFinish(t, b, q, mustWin(t, b, q).Token)

		key := runKey("job.n.j", noon+5, 1)
		if c := m.cells[key]; len(c.Data) > 0 {
			flushedRun = c
		}
		if n == 70 {
			if len(flushedRun.Data) == 0 || len(m.cells[key].Data) > 0 {
				t.Fatalf("the run was never flushed, or was not trimmed")
			}
			m.cells[key] = flushedRun
		}
	}

	h, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 100})
	if err != nil || len(h.Attempts) != 20 || h.Attempts[19].Slot != noon+80 {
		t.Errorf("%d attempts, %v; want the last 20", len(h.Attempts), err)
	}
}

// If two jobs use one claim id, the first gets it, even within one batch.
func TestCellClaimIDInBatch(t *testing.T) {
	for _, steps := range []func(now int64) Store{
		func(now int64) Store { return newMemory(now) },
		func(now int64) Store { return Steps(newCells(now)) },
	} {
		b := open(t, steps(noon), "n")
		qs := []store.ClaimRequest{newClaim("a", noon), newClaim("b", noon), newClaim("c", noon), newClaim("a", noon+1)}
		qs[1].ID = qs[0].ID
		qs[3].Overlap = store.OverlapSkip
		results := b.ClaimBatch(t.Context(), qs)

		if r := results[0]; r.Err != nil || r.Answer.Verdict != store.VerdictWon {
			t.Errorf("the first claim: %+v", r)
		}
		if r := results[1]; !errors.Is(r.Err, store.ErrInvalid) {
			t.Errorf("the second claim, with the same id: %+v; want ErrInvalid", r)
		}
		if r := results[2]; r.Err != nil || r.Answer.Verdict != store.VerdictWon {
			t.Errorf("an unrelated claim: %+v", r)
		}
		if r := results[3]; r.Err != nil || r.Answer.Verdict != store.VerdictOverlap {
			t.Errorf("the second claim of a job: %+v; want overlap", r)
		}
	}
}

// A lost response makes the outcome unknown. Repeating the request resolves it.
func TestCellLostAnswers(t *testing.T) {
	broken := errors.New("connection reset")
	for name, test := range map[string]struct {
		err              error
		written, unknown bool
	}{
		"response lost":             {broken, true, true},
		"request lost":              {broken, false, true},
		"store reports not applied": {fmt.Errorf("%w: %w", store.ErrNotApplied, broken), false, false},
	} {
		t.Run(name, func(t *testing.T) {
			m := newCells(noon)
			b := open(t, Steps(m), "n")
			lose := func(call func() error) {
				t.Helper()
				m.set = func(_ Record, write func()) error {
					if test.written {
						write()
					}
					return test.err
				}
				if err := call(); !errors.Is(err, broken) || store.IsUnknown(err) != test.unknown {
					t.Errorf("%v; want the store's error, unknown %v", err, test.unknown)
				}
				m.set = nil
			}

			q := newClaim("j", noon)
			lose(func() error {
				_, err := b.Claim(t.Context(), q)
				return err
			})
			a := mustWin(t, b, q)
			if a.Attempt != 1 {
				t.Errorf("the same claim again: %+v; want attempt 1", a)
			}

			f := store.FinishRequest{Job: "j", Slot: noon, Token: a.Token, Outcome: store.OutcomeFailed}
			lose(func() error {
				_, err := b.Finish(t.Context(), f)
				return err
			})
			end := func() {
				if r, err := b.Finish(t.Context(), f); err != nil || !r.Recorded {
					t.Errorf("the same finish again: %+v, %v; want it recorded", r, err)
				}
			}
			end()
			end()

			h, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 9})
			if err != nil || len(h.Attempts) != 1 || h.Attempts[0].Status != store.StatusFailed {
				t.Errorf("history %+v, %v; want one attempt, failed", h, err)
			}
		})
	}
}

// A write may arrive long after its sender gave up. It takes effect at its arrival, and only if no
// other write came first.
func TestCellLateWrite(t *testing.T) {
	for name, test := range map[string]struct {
		by      int64 // ms
		between bool  // another claim
		want    int   // attempts in the history
	}{
		"in time":                 {5_000, false, 1},
		"too late":                {30_000, false, 0},
		"after another one's":     {5_000, true, 1},
		"after all, and too late": {30_000, true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			m := newCells(noon)
			b := open(t, Steps(m), "n")
			var land func()
			m.set = func(_ Record, write func()) error {
				land = write
				return errors.New("no answer")
			}
			q := newClaim("j", noon)
			q.MaxLate = 0 // the tolerance of 10 s still applies
			if _, err := b.Claim(t.Context(), q); !store.IsUnknown(err) {
				t.Fatal(err)
			}
			m.set = nil

			if test.between {
				other := newClaim("j", noon)
				other.Instance = "other"
				mustWin(t, b, other)
			}
			m.now += test.by
			land()

			h, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 9})
			if err != nil || len(h.Attempts) != test.want {
				t.Fatalf("%+v, %v; want %d attempts", h, err, test.want)
			}
			if test.want == 1 && (h.Attempts[0].Instance == "other") != test.between {
				t.Errorf("the run was granted to the wrong instance, %q", h.Attempts[0].Instance)
			}

			u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{})
			if err != nil {
				t.Fatal(err)
			}
			lateWriteWon := len(u.Runs) == 1 && !test.between
			if lateWriteWon && u.Runs[0].Left != q.Lease {
				t.Errorf("Left = %v, want %v, because the lease counts from the write", u.Runs[0].Left, q.Lease)
			}
		})
	}
}

// A cell that a newer version wrote is rejected and left unchanged.
func TestCellFormats(t *testing.T) {
	m := newCells(noon)
	b := open(t, Steps(m), "n")
	mustWin(t, b, newClaim("j", noon))
	intact := m.cells["job.n.j"]
	for name, change := range map[string][2]string{
		"a newer cell":          {`"cell":1`, `"cell":2`},
		"another verb":          {`"verb":"claim"`, `"verb":"close"`},
		"a field more":          {`"requests":[{`, `"requests":[{"Soon":1,`},
		"a newer cell, changed": {`"cell":1`, `"cell":3,"more":{}`},
	} {
		t.Run(name, func(t *testing.T) {
			c := intact
			c.Data = []byte(strings.Replace(string(intact.Data), change[0], change[1], 1))
			m.cells["job.n.j"] = c

			_, err := b.Claim(t.Context(), newClaim("j", noon+1))
			if !errors.Is(err, store.ErrStoreFormat) || !strings.Contains(err.Error(), "job.n.j") || !strings.Contains(err.Error(), "upgrade") {
				t.Errorf("%v; want a newer format, the record and the remedy", err)
			}
			if string(m.cells["job.n.j"].Data) != string(c.Data) {
				t.Error("the record was overwritten")
			}

			mustWin(t, b, newClaim("sound", noon+int64(m.rev)))
			if u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(u.Runs) == 0 || u.Runs[0].Job != "sound" {
				t.Errorf("recall of all: %+v, %v; want the undamaged job", u, err)
			}
			if _, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"j"}}); !errors.Is(err, store.ErrStoreFormat) {
				t.Errorf("recall: %v; want a newer format", err)
			}
		})
	}
}

// Every field of a request survives being stored in a cell.
func TestRequestsRoundTrip(t *testing.T) {
	for _, q := range []any{&store.ClaimRequest{}, &store.HeartbeatRequest{}, &store.FinishRequest{}, &store.PauseRequest{}} {
		v := reflect.ValueOf(q).Elem()
		for _, f := range v.Fields() {
			switch {
			case f.Kind() == reflect.String:
				f.SetString("é\x00<")
			case f.Kind() == reflect.Bool:
				f.SetBool(true)
			case f.CanInt():
				f.SetInt(1<<60 + 1)
			case f.Kind() == reflect.Array:
				f.Set(reflect.ValueOf(store.NewClaimID()))
			default:
				f.SetUint(1)
			}
		}

		again := reflect.New(v.Type())
		if err := unmarshalStrict(marshalRequests(v.Interface()), again.Interface()); err != nil || !reflect.DeepEqual(again.Interface(), q) {
			t.Errorf("%v\ngot  %+v\nwant %+v", err, again, q)
		}

		if got := string(marshalRequests(reflect.Zero(v.Type()).Interface())); got != "{}" {
			t.Errorf("the zero value is encoded as %s", got)
		}
	}
}

// Every version must replay a stored cell with the same result. If this test fails because a rule
// changed, increase cellFormat.
func TestCellReplayIsStable(t *testing.T) {
	raw, err := os.ReadFile("testdata/cell.json")
	if err != nil {
		t.Fatal(err)
	}

	var cases []struct {
		At        ms
		Cell, Job json.RawMessage
	}
	if err := json.Unmarshal(raw, &cases); err != nil {
		t.Fatal(err)
	}

	for _, c := range cases {
		d, err := Cell{Record: Record{"job.n.j", c.Cell}, Rev: 7, Time: int64(c.At)}.decode()
		if err != nil {
			t.Fatal(err)
		}

		var again cellDoc
		if err := unmarshalStrict(c.Cell, &again); err != nil || string(marshal(again)) != string(c.Cell) {
			t.Errorf("%s\nis encoded differently, %v:\n%s", c.Cell, err, marshal(again))
		}

		var got, want any
		if len(d.Job) > 0 {
			if string(d.Job) != string(c.Job) {
				t.Errorf("the job is encoded as\n%s\nwant\n%s", d.Job, c.Job)
			}
			if err := json.Unmarshal(d.Job, &got); err != nil {
				t.Fatalf("decode the replayed job %s: %v", d.Job, err)
			}
		}
		if err := json.Unmarshal(c.Job, &want); err != nil {
			t.Fatalf("decode the expected job %s: %v", c.Job, err)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s\nat %v:\n got %s\nwant %s", c.Cell, c.At, d.Job, c.Job)
		}
	}
}

func TestErrorAfterGrantNamesFailedCall(t *testing.T) {
	for want, intercept := range map[string]func(*cellMemory, Record) error{
		"storing the claim id failed": func(_ *cellMemory, r Record) error {
			if isClaim(r.Key) {
				return store.ErrNotApplied
			}
			return nil
		},
		"reading its timestamp failed": func(m *cellMemory, r Record) error {
			m.mu.Lock()
			defer m.mu.Unlock()
			delete(m.cells, r.Key)
			return nil
		},
	} {
		t.Run(want, func(t *testing.T) {
			m := newCells(noon)
			b := open(t, Steps(m), "n")
			m.set = func(r Record, write func()) error {
				write()
				return intercept(m, r)
			}

			_, err := b.Claim(t.Context(), newClaim("j", noon))
			if !errors.Is(err, store.ErrUnknown) {
				t.Fatalf("err = %v, want ErrUnknown", err)
			}
			if errors.Is(err, store.ErrNotApplied) {
				t.Errorf("err = %v, which matches ErrNotApplied although the job was written", err)
			}
			if !strings.Contains(err.Error(), want) {
				t.Errorf("err = %v, want %q", err, want)
			}
		})
	}
}
