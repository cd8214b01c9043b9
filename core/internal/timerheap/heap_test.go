package timerheap

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

type testItem struct {
	at  int32 // the item's handle; -1 if it is in no heap
	due int64
}

func (i *testItem) HeapHandle() *int32 { return &i.at }

// TestHeapMatchesSortedSlice sets, moves, removes and pops at random, and
// compares with a slice that is sorted after every step.
func TestHeapMatchesSortedSlice(t *testing.T) {
	for seed := range uint64(50) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		var h Heap[*testItem, int64]
		items := make([]*testItem, 60)
		for i := range items {
			items[i] = &testItem{at: -1}
		}

		var sorted []*testItem // by due time
		for step := range 2000 {
			item := items[rnd.IntN(len(items))]
			switch rnd.IntN(5) {
			case 0, 1, 2: // insert or move; the range is small, so that equal due times are common
				item.due = rnd.Int64N(100)
				h.Set(item, item.due)
				if !slices.Contains(sorted, item) {
					sorted = append(sorted, item)
				}
			case 3: // remove
				h.Remove(item)
				sorted = slices.DeleteFunc(sorted, func(o *testItem) bool { return o == item })
			case 4: // pop
				now := rnd.Int64N(100)
				got, ok := h.PeekDue(now)
				if want := len(sorted) > 0 && sorted[0].due <= now; ok != want {
					t.Fatalf("seed %d, step %d: PeekDue(%d) returned %v, want %v", seed, step, now, ok, want)
				}
				if ok {
					h.Remove(got)
					if got.due != sorted[0].due || got.at != -1 {
						t.Fatalf("seed %d, step %d: took an item due %d with handle %d, want due %d", seed, step, got.due, got.at, sorted[0].due)
					}
					sorted = slices.DeleteFunc(sorted, func(o *testItem) bool { return o == got })
				}
			}

			slices.SortStableFunc(sorted, func(a, b *testItem) int { return int(a.due - b.due) })
			checkHeap(t, &h, sorted)
		}
	}
}

func checkHeap(t *testing.T, h *Heap[*testItem, int64], sorted []*testItem) {
	t.Helper()
	if h.Len() != len(sorted) {
		t.Fatalf("%d items, want %d", h.Len(), len(sorted))
	}
	due, ok := h.NextDue()
	if want := len(sorted) > 0; ok != want {
		t.Fatalf("NextDue found an item: %t, want %t", ok, want)
	}
	if ok && due != sorted[0].due {
		t.Fatalf("NextDue returned %d, want %d", due, sorted[0].due)
	}

	for i := root; i < len(h.heap); i++ {
		x := h.heap[i]
		item := h.items[x.handle]
		if item == nil {
			t.Fatalf("heap entry %d has the handle %d, which belongs to no item", i, x.handle)
		}
		if item.at != x.handle {
			t.Fatalf("the item of heap entry %d has the handle %d, want %d", i, item.at, x.handle)
		}
		if got := h.where[x.handle]; got != int32(i) {
			t.Fatalf("the recorded index of handle %d is %d, want %d", x.handle, got, i)
		}
		if x.due != item.due {
			t.Fatalf("heap entry %d is due at %d, want its item's time, %d", i, x.due, item.due)
		}
	}

	if len(h.items) != h.Len()+len(h.free) {
		t.Fatalf("%d handles for %d items, and %d free", len(h.items), h.Len(), len(h.free))
	}
}

func TestHeapDoesNotAllocate(t *testing.T) {
	var h Heap[*testItem, int64]
	items := make([]testItem, 1000)
	for i := range items {
		items[i].at = -1
		h.Set(&items[i], int64(i))
	}

	due := int64(len(items))
	allocs := testing.AllocsPerRun(1000, func() {
		item, _ := h.PeekDue(due)
		h.Remove(item)
		h.Set(item, due)
		due++
	})
	if allocs != 0 {
		t.Errorf("%v allocations for a removal and a set, want none", allocs)
	}
}

// Items that are due together come first equally often, so none starves when capacity is scarce.
// Six standard deviations are 58.
func TestSeedOrdersTiesFairly(t *testing.T) {
	const items, each = 17, 100
	h := Heap[*testItem, int64]{Seed: 7}
	first := map[*testItem]int{}
	var jobs []*testItem
	for range items {
		jobs = append(jobs, &testItem{at: -1})
	}

	for slot := range int64(items * each) {
		for _, j := range jobs {
			h.Set(j, slot*int64(time.Second))
		}
		j, _ := h.PeekDue(math.MaxInt64)
		first[j]++
	}

	for i, j := range jobs {
		if n := first[j]; n < each-58 || n > each+58 {
			t.Errorf("item %d was first %d times; want about %d", i, n, each)
		}
	}
}
