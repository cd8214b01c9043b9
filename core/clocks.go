package core

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// clockState follows this instance's two clocks and the store's.
type clockState struct {
	seen     bool
	offset   int64 // wall − monotonic at the last look
	expected int64 // monotonic: when the driver was to call tick
	paused   time.Duration
	skew     skewLevel // told so far
	off      clockError
	ahead    int64         // the store's clock went back from there, and it was told
	differs  time.Duration // the store's − this instance's, as far as that is certain
}

type skewLevel uint8

const (
	skewNone skewLevel = iota
	skewSmall
	skewSevere
)

const (
	jumpBound = time.Second // smaller differences are drift, corrected by the next look
	skewBound = time.Second
)

// observe notices a wall clock that jumped against the monotonic one.
func (m *machine) observe(now instant) {
	c := &m.clocks
	offset := now.wall - now.mono
	by := time.Duration(offset - c.offset)
	first := !c.seen
	c.seen, c.offset = true, offset
	if !first && (by > jumpBound || by < -jumpBound) {
		m.jumped(now, by)
	}
}

func (m *machine) jumped(now instant, by time.Duration) {
	c := &m.clocks
	m.tell(ClockJump{By: by})
	c.off = 0 // it may have been set right; the store's next answer tells
	c.differs = 0
	if by < 0 {
		m.replan(now)
	} else {
		m.giveUpSooner(now)
	}
	// A lease counts on whichever clock ran further: look at all of them.
	for _, a := range m.running() {
		a.look(m, now)
	}
}

// replan plans all jobs again from a wall clock that went back. On lease
// backends the store knows which slots were granted; claim-only backends may
// have forgotten, so there a slot known to be granted is not planned again.
func (m *machine) replan(now instant) {
	if m.stopping {
		return
	}
	for _, name := range m.jobNames() {
		j := m.jobs.get(name)
		after := now.ms()
		if !m.leases() {
			after = max(after, j.granted)
		}
		if j.slot != noSlot && j.slot <= now.ms() {
			continue // due, in its jitter
		}
		m.plan(j, m.next(j, after))
	}
}

// giveUpSooner sets the timers of claims that wait anew: when they are given up is a
// matter of the wall clock, which is nearer to it now.
func (m *machine) giveUpSooner(now instant) {
	for _, name := range m.jobNames() {
		for _, p := range m.jobs.get(name).parts() {
			if c, asks := p.(*claim); asks && c.state != inFlight && c.until != never {
				m.timed.sooner(c, now.mono+max(int64(late(c.until, now.ms())), 0))
			}
		}
	}
}

// noticePause tells of a process that did not run when it should have.
func (m *machine) noticePause(now instant) {
	c := &m.clocks
	if c.expected == 0 {
		return
	}
	pause := time.Duration(now.mono - c.expected)
	c.expected = 0
	lease := m.recall.leases.least
	if !m.leases() || lease == 0 || lease >= 3*pause || pause < 2*c.paused {
		return
	}
	c.paused = pause
	m.tell(Paused{For: pause, Lease: lease})
}

// noteSkew compares the store's clock with this instance's. The store read its
// clock between the call's sending and its answer, so the true difference lies
// between two bounds; only what is certain is told.
func (m *machine) noteSkew(now, sent instant, storeNow int64) {
	low := late(storeNow, now.ms()+1)
	high := late(storeNow, sent.ms()-1)
	var by time.Duration
	switch {
	case low > 0:
		by = low
	case high < 0:
		by = high
	}
	m.clocks.differs = by
	level := skewNone
	switch {
	case by.Abs() > m.shortestMaxLate():
		level = skewSevere
	case by.Abs() > skewBound:
		level = skewSmall
	}
	c := &m.clocks
	if level > c.skew {
		c.skew = level
		m.tell(ClockSkew{By: by, Severe: level == skewSevere})
	}
	switch {
	case m.outOfReach(by):
		c.off = clockError(by)
	case !m.outOfReach(low) && !m.outOfReach(high):
		c.off = 0
	}
	// A difference about the bound, or one that a slow answer hides, is not
	// told again and again: first it must surely be small.
	if max(low.Abs(), high.Abs()) < skewBound/2 {
		c.skew = skewNone
	}
}

// outOfReach reports whether the store refuses first attempts whose claims it sees so much
// later than they were sent, or, below 0, earlier.
func (m *machine) outOfReach(by time.Duration) bool {
	maxLate := m.shortestMaxLate()
	return by > maxLate+store.LateTolerance || -by > max(maxLate, maxEarlyCap)
}

// clockError is the store's clock − this instance's, if an instance that is alone runs
// nothing for it; else 0.
type clockError time.Duration

func (e clockError) Error() string {
	by, direction, refused := time.Duration(e), "behind", "late"
	if by < 0 {
		by, direction, refused = -by, "ahead of", "early"
	}
	return fmt.Sprintf("this instance's clock is %s %s the store's: its claims come too %s; set the clocks right", store.FormatDuration(by.Round(time.Second)), direction, refused)
}

// unhealthy returns why this instance can't run what is due, or nil.
func (m *machine) unhealthy() error {
	if err := m.health.err(); err != nil || m.clocks.off == 0 {
		return err
	}
	return m.clocks.off
}

// noteGrant sees from a grant that the store's clock went back: a token is at least the
// time at which it was handed out, and greater than the job's last one.
func (m *machine) noteGrant(ans *store.ClaimAnswer) {
	by := late(int64(ans.Token), ans.Now)
	if ans.Now == 0 || by <= time.Minute { // as the rules of claims have it
		return
	}
	if ans.Now > m.clocks.ahead {
		m.tell(StoreClockBack{By: by})
	}
	m.clocks.ahead = max(m.clocks.ahead, int64(ans.Token))
}

func (m *machine) shortestMaxLate() time.Duration {
	if m.recall.maxLates.least == 0 {
		return defaultMaxLate
	}
	return m.recall.maxLates.least
}

// instant is one reading of both clocks, in nanoseconds. The wall clock decides
// when a slot is due; for everything that must not be believed too long, such
// as a lease, time counts on whichever clock ran further: the monotonic one
// stops while a machine is suspended, the wall clock is stepped.
type instant struct {
	wall int64 // since the Unix epoch
	mono int64 // since some start
}

// ms returns the wall clock in Unix milliseconds, as slots are counted.
func (t instant) ms() int64 { return floorDiv(t.wall, int64(time.Millisecond)) }

// time returns the wall clock.
func (t instant) time() time.Time { return time.Unix(0, t.wall) }

// since returns how long ago u was, on the clock that ran further; never
// negative.
func (t instant) since(u instant) time.Duration {
	return time.Duration(max(t.mono-u.mono, t.wall-u.wall, 0))
}

// wallMs is a slot as a reading of the wall clock.
func wallMs(ms int64) int64 { return ms * int64(time.Millisecond) }
