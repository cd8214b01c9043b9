package core

// admission bounds how many questions of one kind are in flight. A store does not answer
// sooner for being asked more than it can take; a question in flight costs a goroutine
// and a message, and what is not answered in time is asked again, which is more work
// for a store that is behind already. What finds no place waits here, in order, and
// costs an entry.
//
// How many a store can take is not known, and others ask it too. So what is answered late
// gives its place up, and what is answered soon opens one again: else those in flight would
// all be about as old as a question may get, and the store would work on what nobody waits
// for any more. What is not answered at all says nothing: a part of the store may be away.
// Claims about a job that the store was silent about wait in a line of their own, so that the
// others need not wait for them.
type admission[T any] struct {
	most    int // in flight at once
	closed  int // of these places, those given up for now
	flying  int
	waiting []T
	head    int // of waiting: those before it were sent
}

const (
	// maxInflightClaims is several times what a plugin takes in two calls under way, so that
	// it never waits for work, and little enough to be answered within a claim's time
	// by a store that does a hundred a second.
	maxInflightClaims = 1024
	// leastAtOnce are never given up.
	leastAtOnce = 32
	// maxInflightHistories: each is a call of its own, and may bring a long answer.
	maxInflightHistories = 64
)

func (l *admission[T]) full() bool { return l.flying >= l.most-l.closed }

// answered takes note of how soon a question was answered.
func (l *admission[T]) answered(late bool) {
	if late {
		l.closed = min(l.closed+1, max(l.most-leastAtOnce, 0))
	} else {
		l.closed = max(l.closed-1, 0)
	}
}

// join puts a question at the end.
func (l *admission[T]) join(x T) { l.waiting = append(l.waiting, x) }

// next takes the first question out if there is a place for it.
func (l *admission[T]) next() (x T, ok bool) {
	if l.full() || l.head == len(l.waiting) {
		return x, false
	}
	x, l.waiting[l.head] = l.waiting[l.head], x // so that it is not kept
	l.head++
	switch left := l.waiting[l.head:]; {
	case len(left) == 0:
		l.waiting, l.head = nil, 0
	case len(left) <= l.head: // a line that is never empty must not grow for ever
		copy(l.waiting, left)
		clear(l.waiting[len(left):])
		l.waiting, l.head = l.waiting[:len(left)], 0
	}
	return x, true
}
