package history

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A history file has one JSON object per line. The first line is a header,
// e.g.
//
//	{"anarchon-history":1,"kind":"lease","about":"check linear/shared of plugin sqlite"}
//
// and every other line is a call, e.g.
//
//	{"process":"p1","call":"1.2ms","return":"3.4ms","claim":{"job":"j","slot":1893456000000,
//	"id":"0f…","instance":"a","reason":"scheduled","lease":"400ms","maxEarly":"720h0m0s",
//	"maxLate":"720h0m0s","overlap":"skip","maxAttempts":3,"historySize":100},
//	"class":"answered","claimed":{"verdict":"won","attempt":1,"token":1893456000123,
//	"left":"400ms","now":1893456000123}}
//
// Slots and "now" are Unix milliseconds. "call" and "return" are offsets from the start of
// the history. Durations use Go's syntax, and zero values are omitted. "maybe" lists the
// possible effects of an unanswered call, if they are known; see [Op.Maybe].

// FileVersion is the version of the history file format. [Read] rejects other versions and unknown
// fields, because ignoring data could produce a wrong verdict.
const FileVersion = 1

// Limits on the input of [Read].
const (
	maxLine = 16 << 20 // a page of 10 000 attempts fits
	maxOps  = 100_000
	maxTime = time.Duration(forever) / 2
)

type wireHead struct {
	Version int         `json:"anarchon-history"`
	Kind    *store.Kind `json:"kind"`
	About   string      `json:"about,omitempty"`
}

// Write saves the history.
func (h *History) Write(w io.Writer) error {
	b := bufio.NewWriter(w)
	enc := json.NewEncoder(b)
	enc.SetEscapeHTML(false)

	if err := enc.Encode(wireHead{Version: FileVersion, Kind: &h.Kind, About: h.About}); err != nil {
		return fmt.Errorf("history: %w", err)
	}
	for i, o := range h.Ops {
		if err := enc.Encode(toWire(o)); err != nil {
			return fmt.Errorf("history: call %d: %w", i+1, err)
		}
	}
	return b.Flush()
}

// Read reads what [History.Write] wrote. An error names the line and what is wrong
// with it.
func Read(r io.Reader) (*History, error) {
	s := bufio.NewScanner(r)
	s.Buffer(nil, maxLine)

	h := &History{}
	n := 0
	read := h.readHead // for the first line only
	for s.Scan() {
		n++
		if err := read(s.Bytes()); err != nil {
			return nil, fmt.Errorf("history: line %d: %w", n, err)
		}
		read = h.readOp
	}

	if err := s.Err(); err != nil {
		return nil, fmt.Errorf("history: line %d: %w", n+1, err)
	}
	if n == 0 {
		return nil, errors.New("history: the file is empty; its first line must say which version of the format it has")
	}
	return h, nil
}

func (h *History) readHead(line []byte) error {
	// Check the version first, because a later version may have fields that strict decoding
	// rejects.
	var version struct {
		Version int `json:"anarchon-history"`
	}
	if err := json.Unmarshal(line, &version); err != nil || version.Version == 0 {
		return fmt.Errorf("not a history file: it must begin with {\"anarchon-history\": (%v)", err)
	}
	if version.Version != FileVersion {
		return fmt.Errorf("the history has version %d; this program reads version %d", version.Version, FileVersion)
	}

	var head wireHead
	if err := decodeStrict(line, &head); err != nil {
		return err
	}
	if head.Kind == nil {
		return errors.New("kind is missing; it must be \"lease\" or \"claim-only\"")
	}

	h.Kind = *head.Kind
	h.About = head.About
	return nil
}

func (h *History) readOp(line []byte) error {
	if len(h.Ops) == maxOps {
		return fmt.Errorf("a history has at most %d calls", maxOps)
	}

	var w wireOp
	if err := decodeStrict(line, &w); err != nil {
		return err
	}
	o, err := w.op()
	if err != nil {
		return err
	}

	h.Ops = append(h.Ops, o)
	return o.check()
}

// decodeStrict decodes exactly one JSON object and rejects unknown fields.
func decodeStrict(line []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("unexpected data after the JSON object")
	}
	return nil
}

// check rejects a call with impossible or out-of-range values.
func (o *Op) check() error {
	if o.Call < 0 || o.Return < o.Call || o.Return > maxTime {
		return fmt.Errorf("the call started at %v and returned at %v; a call must return after it starts", o.Call, o.Return)
	}
	if err := o.checkRequest(); err != nil && o.Class != Invalid {
		return err
	}

	for _, e := range o.Maybe {
		if !validTime(e.At) || !validToken(e.Token) {
			return fmt.Errorf("the call may have taken effect at %d with token %d, which is out of bounds", e.At, e.Token)
		}
	}
	if !o.checkAnswer() {
		return errors.New("a time, token, number or remaining lease in the call's answer is out of bounds")
	}
	return nil
}

func (o *Op) checkRequest() error {
	switch {
	case o.Claim != nil:
		return o.Claim.Validate()
	case o.Heartbeat != nil:
		return o.Heartbeat.Validate()
	case o.Finish != nil:
		return o.Finish.Validate()
	case o.Unfinished != nil:
		return o.Unfinished.Validate()
	}
	return o.History.Validate()
}

// checkAnswer reports whether all values in the call's answer are within bounds.
func (o *Op) checkAnswer() bool {
	for _, r := range o.Listed.Runs {
		hasValidState := validLeft(r.Left) && validCount(r.Counted) && validTime(r.Newest)
		if !validAttempt(r.Slot, r.Attempt, r.Token) || !hasValidState {
			return false
		}
	}

	for _, a := range o.Page.Attempts {
		hasValidTimes := validTime(a.StartedAt) && validTime(a.EndedAt)
		if !validAttempt(a.Slot, a.Attempt, a.Token) || !hasValidTimes {
			return false
		}
	}

	c := o.Claimed
	hasValidTimes := validTime(o.Now()) && validLeft(c.Left) && c.By >= 0
	return validAttempt(c.Slot, c.Attempt, c.Token) && hasValidTimes
}

// validAttempt reports whether the values that identify an attempt are within bounds.
func validAttempt(slot int64, number int, token store.Token) bool {
	return validTime(slot) && validCount(number) && validToken(token)
}

func validTime(ms int64) bool           { return ms >= store.MinSlot && ms <= 1<<53 }
func validCount(n int) bool             { return n >= 0 && n <= 1<<30 }
func validToken(t store.Token) bool     { return t >= 0 && t <= 1<<62 }
func validLeft(left time.Duration) bool { return left >= 0 && left <= 2*store.MaxLease }
