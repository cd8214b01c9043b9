package conformance

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"testing"
	"time"
)

// errInterrupted is the cause with which a signal stops a run.
var errInterrupted = errors.New("a signal interrupted the run")

// isInterrupted reports whether a signal has stopped the run that ctx belongs to.
func isInterrupted(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errInterrupted) }

// activeRuns holds what the concurrent runs of this process share.
var activeRuns struct {
	sync.Mutex
	count int          // runs that have not finished their cleanup
	watch *signalWatch // nil if count is 0
}

// stopAtSignal calls stop at SIGINT, SIGTERM or SIGHUP, and postpones the signal's usual effect until
// every active run has removed its containers, files and data. Call it before registering those
// cleanups.
func stopAtSignal(t *testing.T, stop context.CancelCauseFunc) {
	activeRuns.Lock()
	defer activeRuns.Unlock()
	if activeRuns.count == 0 {
		activeRuns.watch = watchSignals()
	}
	activeRuns.count++

	watch := activeRuns.watch
	unhook := context.AfterFunc(watch.ctx, func() { stop(errInterrupted) })

	// The last run ends the process. An earlier run must not wait for it here, because the last
	// run may need its share of -parallel.
	t.Cleanup(func() {
		if !unhook() {
			t.Errorf("error: %v", errInterrupted)
		}

		activeRuns.Lock()
		defer activeRuns.Unlock()
		activeRuns.count--
		if activeRuns.count > 0 {
			return
		}

		activeRuns.watch = nil
		if caught := watch.close(); caught != nil {
			raise(caught)
		}
	})
}

// duplicateSignalWindow is how long after the first SIGINT another one counts as its copy. The program
// timeout, for example, signals its child and then the child's process group.
const duplicateSignalWindow = 500 * time.Millisecond

// A signalWatch catches the signals that would end the process. A second Ctrl-C is not caught.
// SIGTERM and SIGHUP always are, because platforms and closing terminals repeat them.
type signalWatch struct {
	ctx    context.Context // ends at the first signal
	cancel context.CancelFunc

	interrupts  chan os.Signal // SIGINT
	stops       chan os.Signal // SIGTERM and SIGHUP
	brokenPipes chan os.Signal // never read

	receivers sync.WaitGroup
	caught    chan os.Signal // has room for one signal from each receiver
}

func watchSignals() *signalWatch {
	w := &signalWatch{
		interrupts:  make(chan os.Signal, 1),
		stops:       make(chan os.Signal, 1),
		brokenPipes: make(chan os.Signal, 1),
		caught:      make(chan os.Signal, 2),
	}
	w.ctx, w.cancel = context.WithCancel(context.Background())

	notifyUnlessIgnored(w.interrupts, os.Interrupt)
	notifyUnlessIgnored(w.stops, syscall.SIGTERM)
	notifyUnlessIgnored(w.stops, syscall.SIGHUP)
	// A signal also ends a reader such as tee, and the next message would then end this process.
	signal.Notify(w.brokenPipes, syscall.SIGPIPE)

	w.receivers.Go(func() {
		if s, ok := <-w.interrupts; ok {
			time.AfterFunc(duplicateSignalWindow, func() { signal.Stop(w.interrupts) })
			w.caught <- s
			w.cancel()
		}
	})
	w.receivers.Go(func() {
		if s, ok := <-w.stops; ok {
			w.caught <- s
			w.cancel()
		}
	})
	return w
}

// close stops catching signals. It returns the first signal that was caught, or nil.
func (w *signalWatch) close() os.Signal {
	for _, c := range []chan os.Signal{w.interrupts, w.stops, w.brokenPipes} {
		signal.Stop(c)
		close(c)
	}
	w.receivers.Wait()

	close(w.caught)
	return <-w.caught
}

// notifyUnlessIgnored is like [signal.Notify], but does not undo nohup.
func notifyUnlessIgnored(c chan<- os.Signal, s os.Signal) {
	if !signal.Ignored(s) {
		signal.Notify(c, s)
	}
}

// raise sends s to this process. Unlike os.Exit, that lets tests which catch s themselves finish
// their own cleanup.
func raise(s os.Signal) {
	self, err := os.FindProcess(os.Getpid())
	if err == nil {
		err = self.Signal(s)
	}
	if err != nil { // Windows cannot send these signals
		os.Exit(1)
	}
	time.Sleep(time.Second) // delivery is asynchronous, and the next test must not start
}
