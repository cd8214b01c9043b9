package scenarios

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
	"github.com/anarchon-go/anarchon/storekit"
)

// hostConfig is an instance's configuration. It is passed on standard input rather than in
// arguments or the environment, because it may contain passwords.
type hostConfig struct {
	hostprog.Config
	Path    string         // of the plugin
	Options map[string]any // of the plugin
}

// HostMain is the main function of an instance process. It reads its configuration from the first
// line of standard input, writes events to standard output, and runs until SIGTERM or the end of
// the input. It returns the exit code.
func HostMain() int {
	if err := hostMain(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func hostMain() error {
	in := bufio.NewReader(os.Stdin)
	line, err := in.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("reading the instance's configuration: %w", err)
	}

	var c hostConfig
	if err := json.Unmarshal(line, &c); err != nil {
		return fmt.Errorf("parsing the instance's configuration: %w", err)
	}

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	c.Open = opener(storekit.Plugin{Path: c.Path, Config: c.Options})
	c.Log = os.Stderr
	return hostprog.Run(hostprog.UntilEOF(ctx, in), os.Stdout, c.Config)
}

// opener returns a function that opens p for an instance.
func opener(p storekit.Plugin) hostprog.Opener {
	return func(ctx context.Context, log *slog.Logger, report func(int, error)) (hostprog.Store, error) {
		p.Logger = log
		p.OnEvent = func(e storekit.Event) {
			switch e := e.(type) {
			case storekit.Ready:
				report(e.PID, nil)
			case storekit.Down:
				report(0, e.Err)
			}
		}
		return storekit.Open(ctx, p)
	}
}
