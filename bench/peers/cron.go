package main

import (
	"context"
	"time"

	netresearch "github.com/netresearch/go-cron"
	robfig "github.com/robfig/cron/v3"
)

// startRobfig and startNetresearch run jobs in a single process, without a store.
func startRobfig(_ context.Context, in *instance) (stop func()) {
	c := robfig.New(robfig.WithSeconds())
	for i := range in.Mix.jobs() {
		must(c.AddFunc(in.cron(i), func() { in.ran(i, time.Time{}) }))
	}
	c.Start()
	return func() { <-c.Stop().Done() }
}

func startNetresearch(_ context.Context, in *instance) (stop func()) {
	c := netresearch.New(netresearch.WithSeconds())
	for i := range in.Mix.jobs() {
		must(c.AddFunc(in.cron(i), func() { in.ran(i, time.Time{}) }))
	}
	c.Start()
	return func() { <-c.Stop().Done() }
}
