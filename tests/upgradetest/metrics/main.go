// Command metrics prints the instruments that package telemetry creates, and the
// attributes that it records for a fixed series of events and calls. It must compile
// with the packages of the previous release; see TestMetrics.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdk "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/telemetry"
)

func main() {
	ctx := context.Background()
	reader := sdk.NewManualReader()
	// The SDK passes every new instrument to a view, even one that is never recorded.
	printInstrument := func(i sdk.Instrument) (sdk.Stream, bool) {
		fmt.Printf("%s\t%v in %s\n", i.Name, i.Kind, i.Unit)
		return sdk.Stream{}, false
	}
	provider := sdk.NewMeterProvider(sdk.WithReader(reader), sdk.WithView(printInstrument))
	tel, err := telemetry.New(telemetry.Config{MeterProvider: provider})
	check(err)

	emitEvents(tel)
	callStore(ctx, tel.Store(coretest.NewStore(store.KindLease)))

	var collected metricdata.ResourceMetrics
	check(reader.Collect(ctx, &collected))
	for _, scope := range collected.ScopeMetrics {
		for _, m := range scope.Metrics {
			for _, set := range attributeSets(m.Data) {
				for _, a := range set.ToSlice() {
					fmt.Printf("%s{%s=%v}\trecorded\n", m.Name, a.Key, a.Value.AsInterface())
				}
			}
		}
	}
}

func emitEvents(tel *telemetry.Telemetry) {
	run := core.Run{Job: "job", ScheduledAt: time.Now(), Reason: store.ReasonTakeover}
	for _, e := range []core.Event{
		core.Started{Run: run, At: time.Now()}, core.Succeeded{Run: run}, core.Failed{Run: run},
		core.Interrupted{Run: run}, core.Interrupted{Run: run, HandedOver: true}, core.Lost{Run: run},
		core.Unrecorded{Run: run}, core.Unconfirmed{Run: run}, core.Stuck{Run: run}, core.EventsDropped{Count: 1},
	} {
		tel.OnEvent(e)
	}

	for _, reason := range []core.SkipReason{
		core.SkipLate, core.SkipEarly, core.SkipCapacity, core.SkipUnreachable, core.SkipUnknown, core.SkipRefused, core.SkipExhausted,
	} {
		tel.OnEvent(core.Skipped{Job: run.Job, Reason: reason})
	}

	tel.OnPluginEvent(storekit.Down{})
}

func callStore(ctx context.Context, s store.Store) {
	slot := time.Now().UnixMilli()
	won, err := s.Claim(ctx, store.ClaimRequest{
		Job: "job", Slot: slot, ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled, Lease: time.Hour,
		MaxLate: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 1, HistorySize: 1,
	})
	check(err)

	_, err = s.Heartbeat(ctx, store.HeartbeatRequest{Job: "job", Slot: slot, Token: won.Token, Lease: time.Hour})
	check(err)

	_, err = s.Finish(ctx, store.FinishRequest{Job: "job", Slot: slot, Token: won.Token, Outcome: store.OutcomeSuccess})
	check(err)

	_, _ = s.Claim(ctx, store.ClaimRequest{}) // invalid, so that error.type is recorded
}

func attributeSets(data metricdata.Aggregation) (sets []attribute.Set) {
	switch data := data.(type) {
	case metricdata.Sum[int64]:
		for _, p := range data.DataPoints {
			sets = append(sets, p.Attributes)
		}
	case metricdata.Gauge[float64]:
		for _, p := range data.DataPoints {
			sets = append(sets, p.Attributes)
		}
	case metricdata.Histogram[float64]:
		for _, p := range data.DataPoints {
			sets = append(sets, p.Attributes)
		}
	}
	return sets
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
