package main

import (
	"context"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/jonboulle/clockwork"
	"github.com/redis/go-redis/v9"

	redislock "github.com/go-co-op/gocron-redis-lock/v2"
)

// gocronLocker is gocron with its Redis locker.
type gocronLocker struct {
	skew time.Duration // clock offset between consecutive instances
}

// start follows the README of gocron-redis-lock: all jobs share one locker, which tries only once.
// As the documentation of gocron.Locker requires, the jobs have names and are due at the same time
// on all instances. Without a store, no locker is used.
func (g gocronLocker) start(_ context.Context, in *instance) (stop func()) {
	behind := time.Duration(in.Index) * g.skew
	options := []gocron.SchedulerOption{gocron.WithClock(behindClock{Clock: clockwork.NewRealClock(), by: behind})}
	var client *redis.Client
	if in.Addr != "" {
		client = redis.NewClient(&redis.Options{Addr: in.Addr})
		locker := must(redislock.NewRedisLocker(client, redislock.WithTries(1)))
		options = append(options, gocron.WithDistributedLocker(locker))
	}

	s := must(gocron.NewScheduler(options...))
	const withSeconds = true
	for i := range in.Mix.jobs() {
		must(s.NewJob(gocron.CronJob(in.cron(i), withSeconds), gocron.NewTask(in.ran, i, time.Time{}), gocron.WithName(job(i))))
	}

	s.Start()
	return func() {
		s.Shutdown()
		if client != nil {
			client.Close()
		}
	}
}

// behindClock shifts Now into the past. Timers are not affected.
type behindClock struct {
	clockwork.Clock
	by time.Duration
}

func (c behindClock) Now() time.Time { return c.Clock.Now().Add(-c.by) }
