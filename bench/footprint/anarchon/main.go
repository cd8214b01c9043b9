// Command anarchon is the service of package footprint with anarchon and its default settings.
package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"time"

	"github.com/anarchon-go/anarchon/bench/footprint"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
	_ "github.com/anarchon-go/anarchon/plugins/postgres/embed"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() {
	inProcess := flag.Bool("in-process", false, "run the backend in the service's process")
	ctx := context.Background()
	service := footprint.New(ctx)
	quiet := slog.New(slog.DiscardHandler)

	p := storekit.Plugin{URL: service.URL, Namespace: "footprint", Logger: quiet}
	if *inProcess {
		p.InProcess = postgresstore.New
	}
	plugin, err := storekit.Open(ctx, p)
	footprint.Check(err)
	defer plugin.Close()

	s, err := core.New(plugin, core.Options{Logger: quiet})
	footprint.Check(err)

	handler := func(context.Context, core.Run) error { return service.Work() }
	for i := range footprint.Jobs {
		schedule, err := cron.Parse(service.Cron, time.UTC)
		footprint.Check(err)
		footprint.Check(s.Add(core.Job{Name: fmt.Sprint("job-", i), Schedule: schedule, Handler: handler}))
	}
	go func() { footprint.Check(s.Run(ctx)) }()

	if *inProcess {
		service.Serve()
	} else {
		service.Serve(plugin.PID())
	}
}
