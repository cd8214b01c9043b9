package scenarios

import (
	"flag"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/containers"
)

var (
	chaosFor  = flag.Duration("chaos", time.Minute, "how long chaos lasts; -short: a quarter of it")
	chaosSeed = flag.Uint64("seed", 0, "seed of chaos; 0: a random one")
)

// TestChaos breaks things at random on a backend without a server and on one with.
func TestChaos(t *testing.T) {
	t.Parallel()
	length, names := *chaosFor, []string{"sqlite", "redis"}
	if testing.Short() {
		length, names = length/4, names[:1]
	}
	seed := *chaosSeed
	if seed == 0 {
		seed = uint64(rand.Uint32())
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name != "sqlite" {
				containers.Need(t)
			}
			st, err := Open(t.Context(), Options{Path: "../../plugins/" + name, Host: instance})
			if err != nil {
				t.Fatal(err)
			}
			defer st.Close()
			for n := range uint64(4) { // what happens is drawn, and may be too little
				if playChaos(t, st, length, seed+n) {
					return
				}
			}
			t.Error("four times too little happened to prove anything")
		})
	}
}

// playChaos plays once, and reports whether that proves something.
func playChaos(t *testing.T, st *Stage, length time.Duration, seed uint64) bool {
	r, err := st.Chaos(t.Context(), Short, length, seed)
	if err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	var b strings.Builder
	r.Tell(&b)
	t.Logf("again with -seed %d\n%s", seed, b.String())
	if !r.OK() {
		r.TellJobs(t.Output())
		t.Error("chaos broke a rule, see above")
		return true
	}
	return r.Fates["ran"] > 0 && r.Acts["kill -9"] > 0
}
