package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/hibiken/asynq"
)

// asynqRun is the payload of a task.
type asynqRun struct {
	Job  int
	Slot time.Time
}

// startAsynqOne follows the "Periodic Tasks" page of asynq's wiki: only one instance runs a
// scheduler, because tasks would otherwise be enqueued twice. Every instance runs a server that
// processes the queue.
func startAsynqOne(_ context.Context, in *instance) (stop func()) {
	scheduling := in.Index == 0
	return startAsynq(in, scheduling, func(asynqRun) []asynq.Option { return nil })
}

// startAsynqAll runs a scheduler on every instance, for high availability. For this setup, asynq's
// maintainer recommends a task ID and retention, so that duplicates are rejected
// (hibiken/asynq#395). A constant ID would also reject the next slot, so the ID includes the slot.
// Only PreEnqueueFunc can set such an ID (hibiken/asynq#912).
func startAsynqAll(_ context.Context, in *instance) (stop func()) {
	const scheduling = true
	return startAsynq(in, scheduling, func(r asynqRun) []asynq.Option {
		return []asynq.Option{asynq.TaskID(fmt.Sprintf("%d@%d", r.Job, r.Slot.Unix())), asynq.Retention(10 * time.Second)}
	})
}

func startAsynq(in *instance, scheduling bool, options func(asynqRun) []asynq.Option) (stop func()) {
	redis := asynq.RedisClientOpt{Addr: in.Addr}
	server := asynq.NewServer(redis, asynq.Config{
		Concurrency: in.Mix.jobs(), // the other schedulers have no concurrency limit
		LogLevel:    asynq.FatalLevel,
	})

	err := server.Start(asynq.HandlerFunc(func(_ context.Context, t *asynq.Task) error {
		var r asynqRun
		if err := json.Unmarshal(t.Payload(), &r); err != nil {
			return err
		}
		in.ran(r.Job, r.Slot)
		return nil
	}))
	check(err)

	if !scheduling {
		return server.Shutdown
	}

	setSlot := func(t *asynq.Task, _ []asynq.Option) {
		var r asynqRun
		json.Unmarshal(t.Payload(), &r) // cannot fail: the payload is created below
		r.Slot = in.slot(r.Job, time.Now())
		*t = *asynq.NewTask(t.Type(), payload(r), options(r)...)
	}
	scheduler := asynq.NewScheduler(redis, &asynq.SchedulerOpts{LogLevel: asynq.FatalLevel, PreEnqueueFunc: setSlot})

	// asynq's cron syntax has no seconds, and @every counts from the scheduler's start. The
	// scheduler is therefore started exactly at a slot.
	spec := "0 3 1 1 *" // once a year, for idle jobs
	if in.period(0) > 0 {
		spec = fmt.Sprint("@every ", in.period(0))
	}
	for i := range in.Mix.jobs() {
		must(scheduler.Register(spec, asynq.NewTask("job", payload(asynqRun{Job: i}))))
	}

	if in.period(0) > 0 {
		time.Sleep(time.Until(in.slot(0, time.Now()).Add(in.period(0))))
	}
	check(scheduler.Start())

	return func() {
		scheduler.Shutdown()
		server.Shutdown()
	}
}

func payload(r asynqRun) []byte { return must(json.Marshal(r)) }
