package mutants

import (
	"strings"
	"sync"
)

// namespaces adds the removal of a namespace to the model. Nothing is deleted: each removal puts
// one more apostrophe before the name that the model sees, and so selects an empty namespace.
type namespaces struct {
	// removes reports whether removing the namespace named also removes the namespace other. If it
	// is nil, only the named namespace is removed.
	removes func(named, other string) bool
	maxLen  int // length to which names are truncated; 0 means no limit

	mu       sync.Mutex
	removals map[string]int // by namespace that was ever opened
}

// storedAs returns the model's name for a namespace.
func (n *namespaces) storedAs(namespace string) string {
	n.mu.Lock()
	defer n.mu.Unlock()

	if n.maxLen > 0 {
		namespace = truncate(namespace, n.maxLen)
	}

	if n.removals == nil {
		n.removals = map[string]int{}
	}
	n.removals[namespace] += 0 // register the namespace
	return strings.Repeat("'", n.removals[namespace]) + namespace
}

// RemoveNamespace is called by [inprocess.Memory].
func (p *process) RemoveNamespace(named string) {
	n := &p.rig.namespaces
	n.mu.Lock()
	defer n.mu.Unlock()

	for other := range n.removals {
		isRemoved := other == named
		if n.removes != nil {
			isRemoved = n.removes(named, other)
		}
		if isRemoved {
			n.removals[other]++
		}
	}
}

// removing replaces the rule that selects the namespaces that a removal deletes.
func removing(removes func(named, other string) bool) mutation {
	return func(r *rig) { r.namespaces.removes = removes }
}

func truncate(s string, n int) string { return s[:min(n, len(s))] }
