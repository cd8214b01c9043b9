package status

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// question says what a click will do before it is made.
type question struct {
	Do, Job, Question, Button  string
	Refused                    string // why it can't be done, or was not
	Impossible                 bool
	Does                       []effect
	Slot                       int64
	SkipNext, SkipUntil        int64 // a run in place of the next slot pauses the job until that is over
	Lengths                    []choice
	AsksWhy, NeedsWhy          bool
	Why, Example, Action, Back string
}

// say adds an effect.
func (q *question) say(at int64, format string, args ...any) {
	q.Does = append(q.Does, effect{fmt.Sprintf(format, args...), at})
}

// effect is one thing that a click does, or leaves as it is; with the time it is about.
type effect struct {
	Text string
	At   int64
}

// actions are what can be done to a job, or to all.
var actions = map[string]struct {
	right Rights
	all   bool // to all jobs, too
	done  string
}{
	"run":    {Run, false, "The run has begun, or waits for an instance that has the job, which takes it within seconds."},
	"pause":  {Pause, true, "Paused. What runs goes on."},
	"resume": {Pause, true, "The pause is over. What fell due in it is not caught up."},
	"stop":   {Stop, false, "Stopped. Its runner hears of it at its next heartbeat."},
}

// actsOn lists what a visitor can do to a job as it is.
func actsOn(j *row, leases bool, who Visitor) (acts []choice) {
	add := func(do, text string, possible bool) {
		if possible && leases && who.can(actions[do].right) {
			acts = append(acts, choice{Do: do, Text: text, Link: link("job", j.Name(), "do", do)})
		}
	}
	add("run", "Run now…", !j.stranger)
	add("resume", "Resume…", j.Paused())
	add("pause", "Pause…", !j.Paused() && !j.stranger)
	add("stop", "Stop…", len(j.Running) > 0)
	return acts
}

// actsOnAll lists what a visitor can do to all jobs.
func actsOnAll(rows []*row, leases bool, who Visitor) (acts []choice) {
	if len(rows) == 0 || !leases || !who.can(Pause) {
		return nil
	}
	acts = append(acts, choice{Do: "pause", Text: "Pause all…", Link: link("do", "pause")})
	if slices.ContainsFunc(rows, func(r *row) bool { return r.Paused() && r.Pause.IsForAll() }) {
		acts = append(acts, choice{Do: "resume", Text: "Resume all…", Link: link("do", "resume")})
	}
	return acts
}

// askAbout makes the question before a job is changed.
func askAbout(do string, j *row) *question {
	q := &question{Do: do, Job: j.Name(), Action: link("job", j.Name(), "do", do), Back: link("job", j.Name()), AsksWhy: true}
	name := overview.Clip(j.Name(), 80)
	if j.stranger {
		q.Refused = "Neither the store nor this instance knows a job of this name."
	}
	for _, r := range j.Running {
		holder, _ := runner(r.Holder)
		switch {
		case do == "stop":
			q.say(r.Slot, "%s is told at its next heartbeat: the context of its handler is cancelled. The run is recorded as interrupted, and nobody takes it over. It is the run of", holder)
		case do == "pause" && r.Left > 0:
			q.say(0, "%s runs it at the moment, and goes on.", holder)
		case do == "run" && r.Left == 0 && j.Paused() && !r.ByHand:
			q.Refused = "A run of it broke off, and waits for the end of the pause. Resume the job, or stop that run."
		case do == "run" && r.Left == 0:
			q.Refused = "A run of it waits for an instance to take it over, and goes first. To end that run, stop it."
		case do == "run" && j.Overlap != store.OverlapAllow:
			q.Refused = fmt.Sprintf("It runs already: %s holds the lease, for %s unless it renews it. Wait until it is done, or stop it.", holder, span(r.Left))
		}
	}
	switch do {
	case "run":
		q.Question, q.Button, q.Example = "Run "+name+" now?", "Run it now", "the report of this morning was empty"
		q.Slot = j.Now
		if q.Refused != "" {
			break
		}
		if j.here != nil {
			q.say(0, "It begins at once, on the instance that shows this page.")
		} else {
			q.say(0, "An instance that has the job takes the run within seconds.")
		}
		if j.Paused() {
			q.say(0, "The job is %s. It runs this once, and stays paused.", j.Pause.String())
		} else if len(j.Next) > 0 {
			q.say(j.Next[0], "Its next planned slot stays:")
			if j.schedule != nil {
				// No claim comes later: jitter is under half the gap, and under max late.
				q.SkipNext = j.Next[0]
				q.SkipUntil = j.Next[0] + min(j.schedule.MinGap()/2, time.Minute+store.LateTolerance).Milliseconds()
			}
		}
		q.say(0, "Clicking twice runs it once.")
	case "pause":
		q.Question, q.Button, q.NeedsWhy, q.Example = "Pause "+name+"?", "Pause it", true, "the mail relay is down"
		if j.Paused() {
			q.say(0, "It is %s. The new pause takes the place of that one.", j.Pause.String())
		}
		q.say(0, "No run of it begins, on no instance, and none that crashed is taken over.")
		if len(j.Next) > 0 {
			q.say(j.Next[0], "Slots that fall due meanwhile are skipped, and never caught up. The next is")
		}
		q.say(0, "Restarts and deploys don't end the pause.")
		q.Lengths = lengths
	case "resume":
		q.Question, q.Button, q.AsksWhy = "End the pause of "+name+"?", "Resume it", false
		if !j.Paused() {
			q.Refused = "It is not paused."
			break
		}
		q.say(0, "It is %s.", j.Pause.String())
		if j.schedule != nil {
			if at := j.schedule.Next(store.Time(j.Now)); !at.IsZero() {
				q.say(at.UnixMilli(), "It runs again from its next slot on:")
			}
		}
		q.say(j.Pause.From, "What fell due in the pause is not caught up. It was paused at")
	case "stop":
		q.Question, q.Button, q.Example = "Stop "+name+"?", "Stop it", "it fills the disk"
		if len(j.Running) == 0 {
			q.Refused = "No run of it is under way."
			break
		}
		if len(j.Next) > 0 {
			q.say(j.Next[0], "The job itself goes on. Its next slot is")
		}
	}
	return q
}

// askAboutAll makes the question before all jobs are paused, or go on.
func askAboutAll(do string, rows []*row) *question {
	q := &question{Do: do, Action: link("do", do), Back: "?"}
	var paused, forAll, running int
	for _, r := range rows {
		switch {
		case r.Paused() && r.Pause.IsForAll():
			forAll++
		case r.Paused():
			paused++
		}
		if r.State == isRunning {
			running++
		}
	}
	if do == "pause" {
		q.Question, q.Button, q.AsksWhy, q.NeedsWhy, q.Example, q.Lengths = "Pause all jobs?", "Pause all", true, true, "moving the database", lengths
		q.say(0, "No run begins any more, of %s, on no instance.", number(len(rows)-paused-forAll, "job", "jobs"))
		q.say(0, "What runs goes on: %s.", number(running, "run", "runs"))
		if paused > 0 {
			q.say(0, "%s paused by name, and left so, also when you resume all.", number(paused, "job is", "jobs are"))
		}
		if forAll > 0 {
			q.say(0, "%s paused with all others before, and left so until that pause ends.", number(forAll, "job was", "jobs were"))
		}
		return q
	}
	q.Question, q.Button = "Let all jobs go on?", "Resume all"
	if forAll == 0 {
		q.Refused = "No pause of all jobs stands. Jobs that were paused one by one are resumed one by one."
		return q
	}
	q.say(0, "%s again from the next slot on. What fell due in the pause is not caught up.", number(forAll, "job runs", "jobs run"))
	q.say(0, "%s paused by name, and left so.", number(paused, "job was", "jobs were"))
	return q
}

func number(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", many)
}

var lengths = []choice{
	{Value: "15m", Text: "15 minutes"}, {Value: "1h", Text: "1 hour", Here: true}, {Value: "4h", Text: "4 hours"}, {Value: "24h", Text: "1 day"},
	{Value: "168h", Text: "1 week"}, {Value: "0", Text: "until somebody resumes"},
}

// ask shows what a click will do, and says why the last click did nothing, if it did not.
func (h *handler) ask(w http.ResponseWriter, r *http.Request, who Visitor, query url.Values, status int, refused string) {
	do, job := query.Get("do"), query.Get("job")
	if !h.may(w, r, who, do, job) {
		return
	}
	l, rows := h.look(r)
	p := h.base(who, query, l)
	if job == "" {
		p.Ask = askAboutAll(do, rows)
	} else {
		one, _, err := h.one(r, job, l.desc, slotsOfPage)
		if err != nil {
			l.err = err
			p.Store = h.storeView(l)
		}
		p.Ask = askAbout(do, one)
		if who.May&Pause == 0 {
			p.Ask.SkipNext = 0
		}
	}
	p.Ask.Impossible = p.Ask.Refused != ""
	p.Ask.Refused = cmp.Or(refused, p.Ask.Refused)
	p.Ask.Why = r.PostFormValue("why")
	p.json = map[string]any{"question": p.Ask.Question, "possible": !p.Ask.Impossible, "refused": p.Ask.Refused, "does": p.Ask.Does}
	h.answer(w, r, status, p)
}
