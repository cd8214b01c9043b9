package core

import (
	"slices"
	"sync"
)

// input is something that the machine is told.
type input interface {
	apply(*machine, instant)
}

type inputFunc func(*machine, instant)

func (f inputFunc) apply(m *machine, now instant) { f(m, now) }

// inbox collects the machine's inputs. Putting one never blocks.
type inbox struct {
	mu     sync.Mutex
	inputs []input
	signal chan struct{} // holds one if inputs may be there
}

// mostKept: a list that was longer once, as when all jobs are added, is not kept to be reused.
const mostKept = 4096

func (b *inbox) init() { b.signal = make(chan struct{}, 1) }

func (b *inbox) put(in input) {
	b.mu.Lock()
	b.inputs = append(b.inputs, in)
	b.mu.Unlock()
	select {
	case b.signal <- struct{}{}:
	default:
	}
}

// peek returns the inputs that nobody took yet.
func (b *inbox) peek() []input {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.inputs)
}

// take swaps the collected inputs for an empty slice, which is reused.
func (b *inbox) take(empty []input) []input {
	b.mu.Lock()
	defer b.mu.Unlock()
	in := b.inputs
	if b.inputs = empty[:0]; cap(empty) > mostKept {
		b.inputs = nil
	}
	return in
}
