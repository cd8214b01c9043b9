package kit

import (
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history"
)

// This file formats requests and responses for failure reports. Fields with their usual values are
// omitted.

// show formats a request, a response or an error. The request of Describe is nil.
func show(x any) string {
	switch x := x.(type) {
	case store.ClaimRequest:
		return showRequest(x.Job, x.Slot, history.Op{Claim: &x})
	case store.ClaimAnswer:
		return (&history.Op{Class: history.Answered, Claim: &store.ClaimRequest{}, Claimed: x}).Answer()
	case store.HeartbeatRequest:
		return showRequest(x.Job, x.Slot, history.Op{Heartbeat: &x})
	case store.HeartbeatAnswer:
		return (&history.Op{Class: history.Answered, Heartbeat: &store.HeartbeatRequest{}, Beaten: x}).Answer()
	case store.FinishRequest:
		return showRequest(x.Job, x.Slot, history.Op{Finish: &x})
	case store.FinishAnswer:
		return (&history.Op{Class: history.Answered, Finish: &store.FinishRequest{}, Finished: x}).Answer()
	case store.UnfinishedRequest:
		return fmt.Sprintf("unfinished of %d jobs", len(x.Jobs))
	case store.UnfinishedAnswer:
		return fmt.Sprintf("%d runs", len(x.Runs)) + showNow(x.Now)
	case store.HistoryRequest:
		return fmt.Sprintf("history of %s limit %d, page %.40q", shortJobName(x.Job), x.Limit, x.Page)
	case store.HistoryAnswer:
		return fmt.Sprintf("%d attempts, next %.40q", len(x.Attempts), x.Next) + showNow(x.Now)
	case store.JobsRequest:
		if x.OpenSlot != 0 {
			return fmt.Sprintf("recall of %d jobs by name, open slot %d", len(x.Jobs), x.OpenSlot)
		}
		return fmt.Sprintf("recall of %d jobs by name, limit %d, page %.40q", len(x.Jobs), x.Limit, x.Page)
	case store.JobsAnswer:
		if x.Filtered {
			return fmt.Sprintf("%d open jobs", len(x.Open)) + showNow(x.Now)
		}
		return fmt.Sprintf("%d jobs, next %.40q", len(x.Jobs), x.Next) + showNow(x.Now)
	case store.PauseRequest:
		return fmt.Sprintf("pause %s until %d by %.40s", shortJobName(x.Job), x.Until, x.By)
	case store.PauseAnswer:
		return fmt.Sprintf("%v, from %d until %d", x.Pause, x.Pause.From, x.Pause.Until) + showNow(x.Now)
	case store.GetControlRequest:
		if len(x.Keys) > 0 {
			return fmt.Sprintf("read of %d control records, starting with %s", len(x.Keys), shortJobName(x.Keys[0]))
		}
		return fmt.Sprintf("listing of control records with prefix %q, limit %d, page %.40q", x.Prefix, x.Limit, x.Page)
	case store.GetControlAnswer:
		return fmt.Sprintf("%d records, next %.40q", len(x.Records), x.Next) + showNow(x.Now)
	case store.PutControlRequest:
		return showControlWrite(x)
	case store.PutControlAnswer:
		return fmt.Sprintf("written %v", x.Written[:min(len(x.Written), shownControlRecords)]) + showNow(x.Now)
	case store.PruneRequest:
		return showPrune(x)
	case store.PruneAnswer:
		return fmt.Sprintf("%q", x.Kept[:min(len(x.Kept), shownControlRecords)]) + showNow(x.Now)
	case store.Description:
		return x.Product
	case error:
		return "error: " + x.Error()
	}
	return "describe"
}

// last formats the recorded calls in the order in which they returned, with times in milliseconds
// since start.
func (t *trace) last(start time.Time) (lines []string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.n > keptCalls {
		lines = append(lines, fmt.Sprintf("… %d calls before", t.n-keptCalls))
	}

	ms := func(at time.Time) float64 { return at.Sub(start).Seconds() * 1000 }
	for _, c := range t.calls {
		line := fmt.Sprintf("[%8.2f .. %8.2f ms] %s %s -> %s",
			ms(c.Called), ms(c.Returned), c.process, show(c.request), show(c.outcome))
		lines = append(lines, line)
	}
	return lines
}

// progress summarizes how many calls of a verb have succeeded. It returns "" if only one call was
// made.
func (t *trace) progress(verb string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch stats := t.paces[verb]; {
	case stats.made == 1:
		return ""
	case stats.answered == 0:
		return fmt.Sprintf("\nnone of %d %s calls had returned a response by then", stats.made, verb)
	default:
		interval := stats.last.Sub(stats.first) / time.Duration(stats.answered)
		return fmt.Sprintf("\n%d of %d %s calls had returned a response by then, one every %v, the slowest after %v",
			stats.answered, stats.made, verb, interval.Round(10*time.Microsecond), Wait(stats.slowest))
	}
}

// showRequest formats a request as package history does, and adds the job and the slot's date,
// because a check may use several jobs, and slots that are days apart.
func showRequest(job string, slot int64, o history.Op) string {
	verb, rest, _ := strings.Cut(o.Request(), " ")
	date := store.Time(slot).Format(time.DateOnly)
	return fmt.Sprintf("%s %s/%s %s", verb, shortJobName(job), date, rest)
}

func showNow(now int64) string {
	if now == 0 {
		return ""
	}
	return " @ " + store.Time(now).Format("15:04:05.000")
}

func showRun(job string, slot int64) string { return fmt.Sprintf("%s/%d", shortJobName(job), slot) }

// shortJobName returns the last word of a job name, which distinguishes the jobs of one check.
func shortJobName(job string) string {
	return fmt.Sprintf("%.40q", job[strings.LastIndexByte(job, ' ')+1:])
}

// Wait formats a duration for a message, rounded to milliseconds.
func Wait(d time.Duration) string { return store.FormatDuration(d.Round(time.Millisecond)) }
