package redisstore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// Jobs recalls what the store knows of jobs. Scripts would cost ten times as much: the
// server reads the hashes, and the rules are applied here.
func (b *Backend) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	if b.strategy.appendJobs == nil {
		return store.JobsAnswer{}, store.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	var answer store.JobsAnswer
	names := slices.Compact(slices.Sorted(slices.Values(q.Jobs)))
	if len(names) == 0 {
		all, err := b.names.get(ctx, b, q.Page == "")
		if err != nil {
			return store.JobsAnswer{}, err
		}
		names, answer.Next = backend.NamesAfter(all, q.Page, q.Limit)
	}
	for i := 0; i == 0 || i < len(names); i += recallJobs { // once without a job, too: it tells the time
		if err := b.strategy.appendJobs(b, ctx, &answer, names[i:min(i+recallJobs, len(names))]); err != nil {
			return store.JobsAnswer{}, err
		}
	}
	return answer, nil
}

// appendLeaseJobs is for strategy lease.
func (b *Backend) appendLeaseJobs(ctx context.Context, answer *store.JobsAnswer, names []string) error {
	calls := make([]call, 0, len(names)+1)
	for _, name := range names {
		calls = append(calls, command("hmget", b.strategy.keys(escape(name, plainInKey))[0], "state", "runs", "last", "pause"))
	}
	replies, now, err := b.readJobs(ctx, answer, calls)
	if err != nil {
		return err
	}
	jobs := make([]*jobRecord, len(names))
	// The newest run is in the history only if the first release ended it, or if it is the
	// newest because the store's clock went back.
	var lacking []int
	calls = nil
	for i, name := range names {
		if jobs[i], err = parseJob(replies[i]); err != nil {
			return damaged(name, err)
		}
		if jobs[i].find(now); jobs[i].Granted && jobs[i].latest == nil {
			slot := jobs[i].Latest(now)
			lacking = append(lacking, i)
			calls = append(calls, command("zrevrangebyscore", b.strategy.keys(escape(name, plainInKey))[1], slot, slot))
		}
	}
	ended, err := b.pools.claims.all(ctx, calls)
	if err != nil {
		return err
	}
	for n, i := range lacking {
		if len(ended[n]) > 0 {
			attempts, err := parseAttempts(jobs[i].Latest(now), ended[n][0])
			if err != nil {
				return damaged(names[i], err)
			}
			jobs[i].latest = jobs[i].planned(attempts[0])
		}
	}
	for i, name := range names {
		if state := jobs[i].State(jobs[i].latest, now); state != (store.JobState{}) {
			state.Job = name
			answer.Jobs = append(answer.Jobs, state)
		}
	}
	return nil
}

// appendStreamJobs is for strategy stream-id: the last entry of a job's stream is its
// newest slot. The other claim-only strategies would have to read all runs.
func (b *Backend) appendStreamJobs(ctx context.Context, answer *store.JobsAnswer, names []string) error {
	var calls []call
	for _, name := range names {
		keys := b.strategy.keys(escape(name, plainInKey))
		calls = append(calls, command("hmget", keys[0], "state"), command("xrevrange", keys[2], "+", "-", "count", 1))
	}
	replies, _, err := b.readJobs(ctx, answer, calls)
	if err != nil {
		return b.withoutRight("xrevrange", err)
	}
	var found []store.JobState
	calls = nil
	for i, name := range names {
		state, newest := replies[2*i], replies[2*i+1]
		if state[0] == "" || len(newest) == 0 {
			continue // nothing was granted, or a person deleted what the stream holds
		}
		s := decoder{words: strings.Split(state[0], " ")}
		s.text() // the last token
		job := store.JobState{Job: name, Granted: true, HistorySize: s.count(), Fingerprint: s.marked()}
		slot, _, _ := strings.Cut(newest[0], "-")
		of := decoder{words: []string{slot}, err: s.err}
		if job.Newest = of.number(); of.err != nil {
			return damaged(name, of.err)
		}
		found = append(found, job)
		calls = append(calls, command("hmget", b.strategy.keys(escape(name, plainInKey))[1], slot))
	}
	runs, err := b.pools.claims.all(ctx, calls)
	if err != nil {
		return err
	}
	for i, run := range runs {
		if _, line, recorded := strings.Cut(run[0], " "); recorded { // after the claim id
			attempts, err := parseAttempts(found[i].Newest, line)
			if err != nil {
				return damaged(found[i].Job, err)
			}
			found[i].Last = attempts[0]
			if words := strings.Split(line, " "); len(words) > attemptWords && strings.HasPrefix(words[attemptWords], "=") {
				schedule := decoder{words: words[attemptWords:]}
				found[i].Schedule = schedule.marked()
			}
		}
	}
	answer.Jobs = append(answer.Jobs, found...)
	return nil
}

// readJobs sends commands, and notes the store's now in the answer. That is read last, or a
// lease could seem to have more left than its length.
func (b *Backend) readJobs(ctx context.Context, answer *store.JobsAnswer, calls []call) (words [][]string, now int64, err error) {
	words, err = b.pools.claims.all(ctx, append(calls, command(b.time...)))
	d := decoder{words: words[len(calls)]}
	seconds, micros := d.number(), d.number()
	if err == nil && d.err != nil {
		err = errs.NotApplied("time", errReply)
	}
	now = seconds*1000 + micros/1000
	answer.Now = max(answer.Now, now)
	return words, now, err
}

// jobNames are the names of all jobs, as a walk through their keys found them.
type jobNames struct {
	mu  sync.Mutex
	all []string // sorted
	at  time.Time
}

// namesAge is how long the pages after the first do with the same names.
const namesAge = time.Minute

// get looks for them if they are too old, or anew is set. The first release asked for no
// right to do so.
func (n *jobNames) get(ctx context.Context, b *Backend, anew bool) ([]string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !anew && time.Since(n.at) <= namesAge {
		return n.all, nil
	}
	prefix := b.strategy.keys("")[0]
	names := map[string]bool{}
	err := b.pools.claims.scan(ctx, prefix, func(_ *redis.Client, keys []string) error {
		for _, key := range keys {
			if name, err := unescape(strings.TrimPrefix(key, prefix)); err == nil && store.CheckName("job", name) == nil {
				names[name] = true
			}
		}
		return nil
	})
	if err != nil {
		return nil, b.withoutRight("scan", errs.NotApplied("scan", err))
	}
	n.all, n.at = slices.Sorted(maps.Keys(names)), time.Now()
	return n.all, nil
}

// withoutRight is the error of a command that the first release asked no right for: where it
// is lacking, callers do without the recall.
func (b *Backend) withoutRight(command string, err error) error {
	if refusalOf(err).prefix != "NOPERM" {
		return err
	}
	return fmt.Errorf("%w: redis: to tell of these jobs the user must be allowed to run %s; grant it by %s +%s",
		store.ErrUnsupported, strings.ToUpper(command), b.settings.grant(), command)
}

// recallJobs bounds the jobs of one pipeline.
const recallJobs = 256
