package kit

import (
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/history"
	"github.com/anarchon-go/anarchon/core/store"
)

// The texts of calls and answers in a failure. They leave out what is as ever.

// show tells a request, which is nil of Describe, or an answer.
func show(x any) string {
	switch x := x.(type) {
	case store.ClaimRequest:
		return ofJob(x.Job, history.Op{Claim: &x})
	case store.ClaimAnswer:
		return (&history.Op{Class: history.Answered, Claim: &store.ClaimRequest{}, Claimed: x}).Answer()
	case store.HeartbeatRequest:
		return ofJob(x.Job, history.Op{Heartbeat: &x})
	case store.HeartbeatAnswer:
		return (&history.Op{Class: history.Answered, Heartbeat: &store.HeartbeatRequest{}, Beaten: x}).Answer()
	case store.FinishRequest:
		return ofJob(x.Job, history.Op{Finish: &x})
	case store.FinishAnswer:
		return (&history.Op{Class: history.Answered, Finish: &store.FinishRequest{}, Finished: x}).Answer()
	case store.UnfinishedRequest:
		return fmt.Sprintf("unfinished of %d jobs", len(x.Jobs))
	case store.UnfinishedAnswer:
		return fmt.Sprintf("%d runs", len(x.Runs)) + showNow(x.Now)
	case store.HistoryRequest:
		return fmt.Sprintf("history of %s limit %d, page %.40q", jobEnd(x.Job), x.Limit, x.Page)
	case store.HistoryAnswer:
		return fmt.Sprintf("%d attempts, next %.40q", len(x.Attempts), x.Next) + showNow(x.Now)
	case store.JobsRequest:
		return fmt.Sprintf("recall of %d jobs by name, limit %d, page %.40q", len(x.Jobs), x.Limit, x.Page)
	case store.JobsAnswer:
		return fmt.Sprintf("%d jobs, next %.40q", len(x.Jobs), x.Next) + showNow(x.Now)
	case store.PauseRequest:
		return fmt.Sprintf("pause %s until %d by %.40s", jobEnd(x.Job), x.Until, x.By)
	case store.PauseAnswer:
		return fmt.Sprintf("%v, from %d until %d", x.Pause, x.Pause.From, x.Pause.Until) + showNow(x.Now)
	case store.Description:
		return x.Product
	case error:
		return "error: " + x.Error()
	}
	return "describe"
}

// last tells the calls kept, in the order in which they returned, in milliseconds since start.
func (t *trace) last(start time.Time) (lines []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.n > keptCalls {
		lines = append(lines, fmt.Sprintf("… %d calls before", t.n-keptCalls))
	}
	ms := func(at time.Time) float64 { return at.Sub(start).Seconds() * 1000 }
	for _, c := range t.calls {
		lines = append(lines, fmt.Sprintf("[%8.2f .. %8.2f ms] %s %s -> %s", ms(c.Called), ms(c.Returned), c.process, show(c.request), show(c.outcome)))
	}
	return lines
}

// pace says how far a check had come with its calls of a verb, where there were many.
func (t *trace) pace(verb string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch p := t.paces[verb]; {
	case p.made == 1:
		return ""
	case p.answered == 0:
		return fmt.Sprintf("\nnone of %d calls of %s was answered by then", p.made, verb)
	default:
		each := p.last.Sub(p.first) / time.Duration(p.answered)
		return fmt.Sprintf("\n%d of %d calls of %s were answered by then, one every %v, the slowest after %v", p.answered, p.made, verb, each.Round(10*time.Microsecond), Wait(p.slowest))
	}
}

// ofJob tells a request in the words of package history, with its job: a check has several.
func ofJob(job string, o history.Op) string {
	verb, rest, _ := strings.Cut(o.Request(), " ")
	return verb + " " + jobEnd(job) + "/" + rest
}

func showNow(now int64) string {
	if now == 0 {
		return ""
	}
	return " @ " + store.Time(now).Format("15:04:05.000")
}

func showRun(job string, slot int64) string { return fmt.Sprintf("%s/%d", jobEnd(job), slot) }

// jobEnd is the part of a job's name that tells the jobs of one check apart.
func jobEnd(job string) string {
	return fmt.Sprintf("%.40q", job[strings.LastIndexByte(job, ' ')+1:])
}

// Wait describes a stretch of time for a message, in whole milliseconds.
func Wait(d time.Duration) string { return store.FormatDuration(d.Round(time.Millisecond)) }
