package plugincmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/storeflags"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
)

func pluginBenchCommand() *cobra.Command {
	var (
		length  time.Duration
		callers int
	)
	cmd := &cobra.Command{
		Use:   "bench [NAME|PATH]",
		Short: "Measure the latency of a plugin's claim, heartbeat and finish calls",
		Long: `Sends claim, heartbeat and finish calls through a plugin, first from one caller and then
from many concurrently, and prints their latency in milliseconds.

Run it where the service runs, against the service's store. It leaves one record per
caller and a short history behind. If the plugin supports namespaces, these are in the
namespace anarchon-bench, unless -config names another.`,
		Example: `  anarchon plugin bench -store sqlite:jobs.db
  anarchon plugin bench -store redis://localhost:6379 -callers 256 -for 20s`,
		PreRunE: func(*cobra.Command, []string) error {
			if length < time.Second || length > time.Hour {
				return cli.Usagef("-for is %v; it must be 1s to 1h", store.FormatDuration(length))
			}
			if callers < 1 || callers > 10_000 {
				return cli.Usagef("-callers is %d; it must be 1 to 10000", callers)
			}
			return nil
		},
	}

	f := cmd.Flags()
	f.DurationVar(&length, "for", 6*time.Second, "total duration; the first third uses one caller")
	f.IntVar(&callers, "callers", 64, "number of concurrent callers in the second phase")

	bench := func(ctx context.Context, p storeflags.Plugin) (*benchReport, error) {
		return benchPlugin(ctx, p, length, callers)
	}
	return withPluginReport(&storeflags.Flags{URL: cli.Store{IgnoreEnv: true}}, bench, cmd)
}

// benchReport is the result of plugin bench.
type benchReport struct {
	Plugin  string       `json:"plugin"`
	Version string       `json:"version"`
	Store   string       `json:"store"`
	Kind    store.Kind   `json:"kind"`
	Start   milliseconds `json:"start"` // launch, handshake and configuration
	Parts   []benchPart  `json:"parts"`
}

// benchPart is one phase of a benchmark, with a fixed number of callers.
type benchPart struct {
	Callers int          `json:"callers"`
	Job     string       `json:"job"` // the first caller's job; the others differ in the trailing number
	Took    milliseconds `json:"took"`
	Verbs   []benchVerb  `json:"verbs"`
}

// benchVerb holds the latency statistics of one operation.
type benchVerb struct {
	Verb      string       `json:"verb"`
	Calls     int          `json:"calls"`
	PerSecond float64      `json:"per_second"` // summed over all callers, interleaved with the other operations
	Median    milliseconds `json:"median"`
	P99       milliseconds `json:"p99"`
	Worst     milliseconds `json:"worst"`
}

// milliseconds is a duration that is printed and marshaled in milliseconds.
type milliseconds time.Duration

func (m milliseconds) MarshalJSON() ([]byte, error) {
	return json.Marshal(float64(m) / float64(time.Millisecond))
}

func (m milliseconds) String() string {
	return fmt.Sprintf("%.2f ms", float64(m)/float64(time.Millisecond))
}

const benchNamespace = "anarchon-bench"

// benchPlugin opens a plugin and runs both phases of the benchmark.
func benchPlugin(ctx context.Context, p storeflags.Plugin, length time.Duration, callers int) (*benchReport, error) {
	begin := time.Now()
	s, err := p.WithDefault("namespace", benchNamespace).Open(ctx)
	if err != nil {
		return nil, err
	}
	defer s.Close()

	r := &benchReport{
		Plugin:  p.Info.Name,
		Version: p.Info.Version,
		Store:   s.Description.Product,
		Kind:    s.Description.Kind,
		Start:   milliseconds(time.Since(begin)),
		Parts:   []benchPart{{Callers: 1}, {Callers: callers}},
	}
	if err := r.Parts[0].measure(ctx, s, length/3); err != nil {
		return nil, err
	}
	return r, r.Parts[1].measure(ctx, s, length*2/3)
}

func (p *benchPart) measure(ctx context.Context, s *storeflags.Store, length time.Duration) error {
	jobPrefix := "bench/" + store.NewClaimID().String() + "/"
	times := make([]map[string][]time.Duration, p.Callers)
	callers, ctx := errgroup.WithContext(ctx)
	begin := time.Now()
	for i := range times {
		callers.Go(func() (err error) {
			times[i], err = benchCaller(ctx, s, jobPrefix+strconv.Itoa(i), begin.Add(length))
			return err
		})
	}
	err := callers.Wait()

	p.Job = jobPrefix + "0"
	p.Took = milliseconds(time.Since(begin))
	for _, verb := range []string{"claim", "heartbeat", "finish"} {
		var ofVerb []time.Duration
		for _, ofCaller := range times {
			ofVerb = append(ofVerb, ofCaller[verb]...)
		}
		if len(ofVerb) > 0 {
			p.Verbs = append(p.Verbs, summary(verb, ofVerb, time.Duration(p.Took)))
		}
	}
	return err
}

// benchCaller repeatedly claims, renews and finishes a run of job until end, and returns the
// latencies by operation. The first run is not counted, because it creates the job's record. At
// least one run is always counted.
func benchCaller(ctx context.Context, s *storeflags.Store, job string, end time.Time) (map[string][]time.Duration, error) {
	req := store.ClaimRequest{
		Job:         job,
		Slot:        time.Now().UnixMilli(),
		Instance:    "anarchon-bench",
		Reason:      store.ReasonScheduled,
		Lease:       time.Minute,
		MaxEarly:    store.MaxBound,
		MaxLate:     store.MaxBound,
		Overlap:     store.OverlapSkip,
		MaxAttempts: 1,
		HistorySize: 10,
	}

	times := map[string][]time.Duration{}
	for n := 0; n < 2 || time.Now().Before(end); n++ {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("stopped: %w", context.Cause(ctx))
		}

		req.ID = store.NewClaimID()
		req.Slot++
		sent := time.Now()
		recordLatency := func(verb string) {
			if n > 0 {
				times[verb] = append(times[verb], time.Since(sent))
			}
			sent = time.Now()
		}

		won, err := s.Claim(ctx, req)
		if err != nil {
			return nil, err
		}
		if won.Verdict != store.VerdictWon {
			return nil, fmt.Errorf("the store rejected an uncontended claim: %v", won.Verdict)
		}
		recordLatency("claim")

		if s.Description.Kind == store.KindLease {
			heartbeat := store.HeartbeatRequest{Job: job, Slot: req.Slot, Token: won.Token, Lease: req.Lease}
			if _, err := s.Heartbeat(ctx, heartbeat); err != nil {
				return nil, err
			}
			recordLatency("heartbeat")
		}

		finish := store.FinishRequest{Job: job, Slot: req.Slot, Token: won.Token, ID: req.ID, Outcome: store.OutcomeSuccess}
		if _, err := s.Finish(ctx, finish); err != nil {
			return nil, err
		}
		recordLatency("finish")
	}
	return times, nil
}

func summary(verb string, times []time.Duration, took time.Duration) benchVerb {
	slices.Sort(times)
	quantile := func(q float64) milliseconds { return milliseconds(times[int(q*float64(len(times)-1))]) }
	return benchVerb{
		Verb:      verb,
		Calls:     len(times),
		PerSecond: float64(len(times)) / took.Seconds(),
		Median:    quantile(0.5),
		P99:       quantile(0.99),
		Worst:     quantile(1),
	}
}

func (r *benchReport) Print(out io.Writer) {
	fmt.Fprintf(out, "%s %s, %s, %v\nstarted in %v\n", r.Plugin, r.Version, r.Store, r.Kind, r.Start)

	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "callers\tverb\tcalls\tper second\tmedian\tp99\tworst\t")
	for _, p := range r.Parts {
		for _, v := range p.Verbs {
			fmt.Fprintf(t, "%d\t%s\t%d\t%.0f\t%v\t%v\t%v\t\n", p.Callers, v.Verb, v.Calls, v.PerSecond, v.Median, v.P99, v.Worst)
		}
	}
	t.Flush()
}
