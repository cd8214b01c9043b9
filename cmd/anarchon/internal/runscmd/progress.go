package runscmd

import (
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

const progressInterval = 3 * time.Second

// progress counts the jobs of an overview.
type progress struct {
	done  atomic.Int64
	total atomic.Int64 // 0 while the jobs are being listed
}

// report writes a line to w every progressInterval, until stop is called. w may be nil.
func (p *progress) report(w io.Writer) (stop func()) {
	if w == nil {
		return func() {}
	}

	reminder := wait.Remind(progressInterval, func() {
		if total := p.total.Load(); total == 0 {
			fmt.Fprintln(w, "anarchon: reading the jobs")
		} else {
			fmt.Fprintf(w, "anarchon: %d of %d jobs are read\n", p.done.Load(), total)
		}
	})
	return reminder.Stop
}
