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
	differ time.Duration // how far each instance's clock is behind the one before it
}

// start follows the README of gocron-redis-lock: one locker for all jobs, which tries once; and the documentation of gocron.Locker: jobs
// have names, and start at the same time on all instances, here by cron. Without a store there is no locker.
func (g gocronLocker) start(_ context.Context, in *instance) (stop func()) {
	behind := time.Duration(in.Index) * g.differ
	options := []gocron.SchedulerOption{gocron.WithClock(behindClock{clockwork.NewRealClock(), behind})}
	var client *redis.Client
	if in.Addr != "" {
		client = redis.NewClient(&redis.Options{Addr: in.Addr})
		locker := must(redislock.NewRedisLocker(client, redislock.WithTries(1)))
		options = append(options, gocron.WithDistributedLocker(locker))
	}
	s := must(gocron.NewScheduler(options...))
	for i := range in.Jobs {
		must(s.NewJob(gocron.CronJob(in.cron(i), true), gocron.NewTask(in.ran, i, time.Time{}), gocron.WithName(job(i))))
	}
	s.Start()
	return func() {
		s.Shutdown()
		if client != nil {
			client.Close()
		}
	}
}

// behindClock is a clock that is behind; its timers are not.
type behindClock struct {
	clockwork.Clock
	by time.Duration
}

func (c behindClock) Now() time.Time { return c.Clock.Now().Add(-c.by) }
