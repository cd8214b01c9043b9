// Package timerheap provides the priority queue that holds the scheduler's timers.
package timerheap

import "github.com/anarchon-go/anarchon/core/internal/splitmix"

// Item is an element of a [Heap]. An item can be in only one heap at a time.
type Item interface {
	comparable
	// HeapHandle returns the field in which the heap stores the item's handle.
	// The field must be initialized to -1, which means that the item is in no heap.
	HeapHandle() *int32
}

// Heap is a 4-ary min-heap of items by due time. Time is the type of the clock that the due times
// refer to. The zero value is an empty heap.
//
// It allocates only to grow, and is exact: a timing wheel would round, and runtime
// timers could not be re-evaluated after the wall clock is set.
//
// An item keeps its handle while it is in the heap, and a table maps handles to heap
// positions. Moving an entry therefore touches two small, dense arrays but not the
// item, which with 100 000 jobs would be a cache miss.
type Heap[T Item, Time ~int64] struct {
	// Seed, if it is not 0, orders items with the same due time. They are shuffled
	// into a cycle that depends only on the due time, and Seed selects where the cycle
	// starts. No job is then always last, and the batches of different instances
	// rarely wait for each other's locks.
	Seed uint64

	heap  []entry
	where []int32 // position in heap, by handle
	items []T     // by handle
	free  []int32 // unused handles
}

// root is the index of the first entry. It is chosen so that the four children of an
// entry share a cache line.
const root = 3

type entry struct {
	due    int64
	handle int32
	order  uint32 // breaks ties between equal due times
}

func (x entry) before(y entry) bool {
	return x.due < y.due || (x.due == y.due && x.order < y.order)
}

func (h *Heap[T, Time]) newEntry(due int64, handle int32) entry {
	x := entry{due: due, handle: handle}
	if h.Seed != 0 {
		x.order = uint32(splitmix.Mix(uint64(due)^uint64(handle)<<32) + splitmix.Mix(h.Seed^uint64(due)))
	}
	return x
}

// Len returns the number of items.
func (h *Heap[T, Time]) Len() int { return max(len(h.heap)-root, 0) }

// NextDue returns the earliest due time; ok is false if the heap is empty.
func (h *Heap[T, Time]) NextDue() (due Time, ok bool) {
	if len(h.heap) <= root {
		return 0, false
	}
	return Time(h.heap[root].due), true
}

// PeekDue returns the earliest item, without removing it, if it is due by now.
func (h *Heap[T, Time]) PeekDue(now Time) (item T, ok bool) {
	if len(h.heap) <= root || h.heap[root].due > int64(now) {
		return item, false
	}
	return h.items[h.heap[root].handle], true
}

// Set inserts an item or changes its due time.
func (h *Heap[T, Time]) Set(item T, due Time) {
	handle := item.HeapHandle()
	if *handle < 0 {
		*handle = h.allocHandle(item)
		if len(h.heap) == 0 {
			h.heap = make([]entry, root, 64)
		}
		h.heap = append(h.heap, entry{})
		h.where[*handle] = int32(len(h.heap) - 1)
	}

	h.sift(int(h.where[*handle]), h.newEntry(int64(due), *handle))
}

// SetIfEarlier is like Set, but never postpones an item.
func (h *Heap[T, Time]) SetIfEarlier(item T, due Time) {
	if handle := *item.HeapHandle(); handle < 0 || int64(due) < h.heap[h.where[handle]].due {
		h.Set(item, due)
	}
}

// allocHandle stores an item and returns its new handle.
func (h *Heap[T, Time]) allocHandle(item T) int32 {
	if n := len(h.free); n > 0 {
		handle := h.free[n-1]
		h.free = h.free[:n-1]
		h.items[handle] = item
		return handle
	}
	h.items = append(h.items, item)
	h.where = append(h.where, 0)
	return int32(len(h.items) - 1)
}

// Remove removes an item if it is in the heap.
func (h *Heap[T, Time]) Remove(item T) {
	handle := *item.HeapHandle()
	if handle < 0 {
		return
	}

	*item.HeapHandle() = -1
	i := int(h.where[handle])
	var zero T
	h.items[handle] = zero
	h.free = append(h.free, handle)

	last := len(h.heap) - 1
	moved := &h.heap[last]
	h.heap = h.heap[:last]
	if i < last {
		h.sift(i, *moved)
	}
}

// sift stores x at its correct position, moving up or down from the vacant index i.
func (h *Heap[T, Time]) sift(i int, x entry) {
	for i > root {
		parent := i/4 + root - 1
		if !x.before(h.heap[parent]) {
			break
		}
		h.put(i, h.heap[parent])
		i = parent
	}

	for {
		child := 4 * (i - root + 1)
		if child >= len(h.heap) {
			break
		}

		least := child
		for c := child + 1; c < min(child+4, len(h.heap)); c++ {
			if h.heap[c].before(h.heap[least]) {
				least = c
			}
		}

		if !h.heap[least].before(x) {
			break
		}
		h.put(i, h.heap[least])
		i = least
	}
	h.put(i, x)
}

func (h *Heap[T, Time]) put(i int, x entry) {
	h.heap[i] = x
	h.where[x.handle] = int32(i)
}
