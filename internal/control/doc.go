// Package control defines the control records through which operators and instances cooperate, and
// their transitions, and the rule for which slots must run; see [SlotFacts]. It does no I/O;
// package operator reads and writes the records.
//
// Tools record what an operator wants, and instances act on it, because only an instance knows a
// job's settings and what is due. The claim rules are not involved.
//
// A namespace has one [Namespace] record, which instances read with every sweep, and one [Job]
// record per job. Every change is a compare-and-set of a whole record. A writer preserves the
// fields that it does not know, so that different versions can share a store. All times are Unix
// milliseconds on the store's clock, unless a field says otherwise.
//
// Package core imports this package, so it may import only core/store and the standard library.
package control
