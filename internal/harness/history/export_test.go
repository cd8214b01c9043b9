package history

import (
	"time"
)

// Reductions applies the steps of [Minimise] to each job's history as far as possible, without
// checking that the result is illegal. It truncates each history at cuts evenly spaced times, and
// returns the results by the name of the last step.
func Reductions(h *History, cuts int) map[string][]*History {
	all := map[string][]*History{}
	for _, jobOps := range h.byJob() {
		ops, err := resolve(h.Kind, jobOps)
		if err != nil {
			continue
		}

		end := ops[len(ops)-1].Return
		for n := 1; n <= cuts; n++ {
			m := minimiser{h: h, ops: cutAt(ops, end*time.Duration(n)/time.Duration(cuts)), illegal: func([]*Op) bool { return true }}
			add := func(name string) { all[name] = append(all[name], h.with(m.ops)) }
			add("cut")
			m.dropNoOps()
			add("idle")
		}
	}
	return all
}
