package sqlitestore

import (
	"database/sql"
	"encoding"
	"fmt"
	"strconv"
	"strings"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// These say where the columns of a row go, in the order in which the files in sql/ name
// them. A null leaves its place as it is.

// jobColumns: newest, last_token, history, fingerprint, and gapColumns.
func jobColumns(j *rules.Job) []any {
	return append([]any{(*number)(&j.Newest), (*number)(&j.LastToken), (*count)(&j.HistorySize), (*text)(&j.Fingerprint)}, gapColumns(j)...)
}

// gapColumns: gap1_from, gap1_to, gap2_from, gap2_to, older_gaps.
func gapColumns(j *rules.Job) []any {
	g := &gaps{job: j}
	return []any{(*number)(&g.last[0]), (*number)(&g.last[1]), (*number)(&g.last[2]), (*number)(&g.last[3]), g}
}

// pauseColumns: paused_at, until, paused_by, why.
func pauseColumns(p *store.Pause) []any {
	return []any{(*number)(&p.From), (*number)(&p.Until), (*text)(&p.By), (*text)(&p.Why)}
}

// entryColumns: slot, attempt, token, instance, reason, status, handed_over, started_at,
// ended_at, error, by_hand.
func entryColumns(e *store.Attempt) []any {
	return []any{
		(*number)(&e.Slot), (*count)(&e.Attempt), (*number)(&e.Token), (*text)(&e.Instance), word{&e.Reason}, word{&e.Status},
		(*flag)(&e.HandedOver), (*number)(&e.StartedAt), (*number)(&e.EndedAt), (*text)(&e.Error), (*flag)(&e.ByHand),
	}
}

// attemptColumns: entryColumns, and overlap, lease, lease_end, max_attempts, counted,
// unfinished, schedule.
func attemptColumns(a *rules.Attempt) []any {
	return append(entryColumns(&a.Entry), word{&a.Overlap}, (*number)(&a.Lease), (*number)(&a.LeaseEnd),
		(*count)(&a.Max), (*count)(&a.Counted), (*flag)(&a.Unfinished), (*text)(&a.Schedule))
}

// database/sql would take the way over reflection and text.
type (
	number  int64
	count   int
	flag    bool
	text    string // of TEXT and BLOB
	word    struct{ encoding.TextUnmarshaler }
	claimID store.ClaimID

	// gaps is older_gaps, and puts these and those of the columns before together.
	gaps struct {
		job  *rules.Job
		last [4]int64
	}
)

func (g *gaps) Scan(v any) error {
	g.job.Gaps = nil
	var words text
	if err := words.Scan(v); err != nil || v == nil {
		return err
	}
	var older []int64
	for word := range strings.FieldsSeq(string(words)) {
		ms, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return fmt.Errorf("it holds gaps with %.40q", word)
		}
		older = append(older, ms)
	}
	return g.job.SetGaps(g.last, older)
}

// gapsText is the inverse.
func gapsText(edges []int64) string {
	var b []byte
	for i, ms := range edges {
		if i > 0 {
			b = append(b, ' ')
		}
		b = strconv.AppendInt(b, ms, 10)
	}
	return string(b)
}

func (n *number) Scan(v any) error { return scanInteger(n, v) }

func (c *count) Scan(v any) error { return scanInteger(c, v) }

func scanInteger[T number | count](to *T, v any) error {
	if i, ok := v.(int64); ok {
		*to = T(i)
	} else if v != nil {
		return fmt.Errorf("it holds a %T, not a number", v)
	}
	return nil
}

func (f *flag) Scan(v any) error {
	var i number
	err := i.Scan(v)
	if err == nil && i != 0 && i != 1 {
		err = fmt.Errorf("it holds %d, which is neither 0 nor 1", i)
	}
	*f = i == 1
	return err
}

func (t *text) Scan(v any) error {
	switch v := v.(type) {
	case nil:
	case string:
		*t = text(v)
	case []byte:
		*t = text(v)
	default:
		return fmt.Errorf("it holds a %T, not a text", v)
	}
	return nil
}

func (w word) Scan(v any) error {
	var t text
	if err := t.Scan(v); err != nil || v == nil {
		return err
	}
	return w.UnmarshalText([]byte(t))
}

func (c *claimID) Scan(v any) error {
	if b, ok := v.([]byte); !ok || copy(c[:], b) != len(b) || len(b) != len(c) {
		return fmt.Errorf("it holds a claim id of %d bytes", len(b))
	}
	return nil
}

// attemptRow reads rows that have all columns of an attempt.
type attemptRow struct {
	a       rules.Attempt
	columns []any
}

func newAttemptRow() *attemptRow {
	r := &attemptRow{}
	r.columns = append(attemptColumns(&r.a), (*claimID)(&r.a.Claim))
	return r
}

func (r *attemptRow) scan(rows *sql.Rows) (*rules.Attempt, error) {
	err := rows.Scan(r.columns...)
	if err == nil {
		err = r.a.Check()
	}
	a := r.a
	if err != nil {
		return nil, fmt.Errorf("row of slot %d, attempt %d, is none of this plugin's: %w; restore the file from a backup", a.Slot, a.Attempt, err)
	}
	return &a, nil
}
