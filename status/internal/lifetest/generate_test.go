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
	{"up", "up", "up, up"},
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
	}
)

// endings has one list of choices for each of the last steps. Most lives end with a job that has
// stopped working, and the last wait is long enough for a slot of every schedule.
var endings = [][]string{
	{"wait 20m", "wait 3m", never},
	{"down", "blackout", "remove", "fail", "hang", "die", "succeed, deploy 1m"},
	{"wait 200m"},
}

// generateLife returns the steps of the seed's life, which is far more eventful than a real job's.
func generateLife(seed uint64) []string {
	random := rand.New(rand.NewPCG(seed, 0))
	var steps []string
	addOneOf := func(choices []string) {
		if choice := choices[random.IntN(len(choices))]; choice != never {
			steps = append(steps, parseLife(choice)...)
		}
	}

	for _, choices := range beginnings {
		addOneOf(choices)
	}
	for range 2 + random.IntN(11) {
		addOneOf(waits)
		if random.IntN(4) == 0 {
			addOneOf(edits)
			addOneOf(rollouts)
		} else {
			addOneOf(incidents)
		}
	}
	for _, choices := range endings {
		addOneOf(choices)
	}
	return steps
}

func parseLife(text string) []string   { return strings.Split(text, ", ") }
func formatLife(steps []string) string { return strings.Join(steps, ", ") }
