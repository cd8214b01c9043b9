// Package refusal gives the checks a link fault that the public packages kit and link do not export.
package refusal

// OfProxy returns the function that cuts link with refused dials, or nil if link is not a proxy.
// Package link sets OfProxy.
var OfProxy = func(link any) func() { return nil }

// Cut cuts link so that dials fail until the next fault or Mend. If the link cannot do that, Cut
// calls the link's own Cut, during which a dial may succeed before the connection is closed.
func Cut(link interface{ Cut() }) {
	if l, ok := link.(interface{ Refuse() }); ok {
		l.Refuse()
	} else if refuse := OfProxy(link); refuse != nil {
		refuse()
	} else {
		link.Cut()
	}
}
