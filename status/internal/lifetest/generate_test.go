package lifetest

import (
	"math/rand/v2"
	"slices"
	"strings"
)

// never is the choice that adds no step. A choice that is repeated in a list is drawn more often.
const never = ""

var schedules = []string{"every 1m", "every 5m", "every 20m", "every 47m", "every 1h", "every 3h", "once 30m"}

// beginnings has one list of choices for each of the first steps.
var beginnings = [][]string{
	{"claim-only", never, never, never, never},
	schedules,
	{"takes 70s", "takes 12m", never},
	{"timeout 15m", "timeout 30m", never},
	{"overlap", never, never, never},
	{"retry 1h", never, never},
	{"one-attempt", never, never},
	{"history 1", "history 3", never, never, never, never},
	{"catch-up 1h", "no-catch-up", never, never, never},
	{"max-runs", never, never, never, never},
	{"up, wait 1m", "up, wait 1m", "up, up, wait 1m"},
	{"fail", "hang", never, never, never},
}

// The middle of a life alternates between a wait and either an incident or an edit with its rollout.
var (
	waits    = []string{never, "wait 1m", "wait 3m", "wait 9m", "wait 17m", "wait 38m", "wait 70m"}
	edits    = slices.Concat(schedules, []string{"start 40m", "end 20m", "no-limits", "revert", "revert", never})
	rollouts = []string{"deploy 1m", "deploy 6m", "canary 9m", "reload"}

	incidents = []string{
		"fail", "fail", "fail", "succeed", "succeed", "hang", "die",
		"crash", "down", "blackout", "deploy 1m", "remove", "remove, forget", "reload",
		"trigger", "rerun", "stop", "pause 10m", "pause 1h", "pause-all 10m", "pause-all 1h", "resume",
		"close", "close", "close-slot", "rerun-missed", "busy 4m", "busy 25m",
		"store-down, wait 3m, store-up", "store-down, wait 25m, store-up",
	}
)

// endings has one list of choices for each of the last steps. Most lives end with a job that has
// stopped working, and the last wait is long enough for a slot of every schedule.
var endings = [][]string{
	{"wait 20m", "wait 3m", never},
	{"down", "blackout", "remove", "fail", "hang", "die", "succeed, deploy 1m"},
	{"wait 201m"},
}

// A disturbed life is short. Most of its disturbances hit a run, and last past a slot.
var (
	disturbedBeginnings = [][]string{
		{"every 5m", "every 10m", "every 10m", "every 20m", "every 20m", "every 20m", "once 12m"},
		{"takes 20s", "takes 3m", "takes 3m", "takes 12m", "takes 25m"},
		{"one-attempt", never, never, never},
		{"overlap", never, never, never, never, never},
		{"catch-up 15m", never, never},
		{"retry 9m, fail", "retry 1h, fail", never, never, never, never},
		{"grace 30s", never, never},
		{"max-runs", never, never, never, never},
		{"up", "up", "up, up"},
	}
	leadUps      = []string{"slot 10s", "slot 10s", "slot 100s", "slot 100s", "wait 4m", "slot -10s"}
	disturbances = []string{
		"down", "down", "down", "blackout", "blackout", "store-down", "store-down", "store-hangs",
		"deploy 20s", "crash-one", "cut-one", "busy 8m",
	}
	delays = []string{
		never, "wait 8s", "wait 100s", "wait 7m",
		"slot -10s", "slot 10s", "slot 10s", "slot 100s", "slot 100s", "slot 4m", "slot 9m", "slot 0s, slot 2m",
	}
	complications = []string{never, never, never, never, never, never, "down", "takes 20s", "every 15m"}
	repairs       = []string{"store-up, up", "store-up, ensure"}
	operations    = []string{
		never, never, "close", "close", "close, close", "close-slot", "stop",
		"pause", "pause-all", "resume", "resume", "trigger", "rerun-missed",
	}
)

// generator draws the steps of a life.
type generator struct {
	random *rand.Rand
	steps  []string
}

// add adds one choice of each list.
func (g *generator) add(lists ...[]string) {
	for _, choices := range lists {
		if choice := choices[g.random.IntN(len(choices))]; choice != never {
			g.steps = append(g.steps, parseLife(choice)...)
		}
	}
}

// generateLife returns the steps of the seed's life, which is far more eventful than a real job's.
func generateLife(seed uint64) []string {
	g := generator{random: rand.New(rand.NewPCG(seed, 0))}
	if seed%2 == 0 {
		g.addLongLife()
	} else {
		g.addDisturbedLife()
	}
	return g.steps
}

func (g *generator) addLongLife() {
	g.add(beginnings...)
	for range 2 + g.random.IntN(11) {
		if g.random.IntN(4) == 0 {
			g.add(waits, edits, rollouts)
		} else {
			g.add(waits, incidents)
		}
		g.add([]string{"wait 1m"})
	}
	g.add(endings...)
}

func (g *generator) addDisturbedLife() {
	operator := operations
	if g.random.IntN(3) == 0 {
		operator = []string{never}
	}

	g.add(disturbedBeginnings...)
	for range 1 + g.random.IntN(3) {
		g.add(leadUps, disturbances)
		for range 1 + g.random.IntN(2) {
			g.add(delays, complications, operator)
		}
		g.add(repairs, delays, operator)
	}
	g.add([]string{"store-up, resume, ensure, slot 100s"})
}

func parseLife(text string) []string   { return strings.Split(text, ", ") }
func formatLife(steps []string) string { return strings.Join(steps, ", ") }
