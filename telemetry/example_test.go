package telemetry_test

import (
	"context"
	"fmt"
	"log"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/telemetry"
)

// This example attaches telemetry to a scheduler, runs a job once, and prints the run's span.
// The metrics go to the global MeterProvider.
func Example() {
	// A service uses its own exporter, or the zero Config for the global providers.
	exporter := tracetest.NewInMemoryExporter()
	tel, err := telemetry.New(telemetry.Config{
		TracerProvider: sdktrace.NewTracerProvider(sdktrace.WithSyncer(exporter)),
	})
	if err != nil {
		log.Fatal(err)
	}

	// A service passes the result of storekit.Open instead of this in-memory store.
	scheduler, err := core.New(tel.Attach(coretest.NewStore(store.KindLease), core.Options{}))
	if err != nil {
		log.Fatal(err)
	}

	err = scheduler.Add(core.Job{
		Name:     "report",
		Schedule: core.Manual,
		Timeout:  time.Minute,
		Handler:  func(context.Context, core.Run) error { return nil },
	})
	if err != nil {
		log.Fatal(err)
	}

	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		if err := scheduler.RunNow(ctx, "report", 0, core.By{Who: "kim"}); err != nil {
			log.Print(err)
		}
	}()

	// Run waits for the handler before it returns.
	if err := scheduler.Run(ctx); err != nil {
		log.Fatal(err)
	}

	for _, span := range exporter.GetSpans() {
		fmt.Println(span.Name)
	}
	// Output:
	// run report
}
