package record

import (
	"context"
	"log/slog"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// The commands that only read set the option create to false, if the plugin has that option.
func TestReadingWritesNothing(t *testing.T) {
	own := []storekit.Option{{Name: "create", Type: storekit.TypeBool, Default: "true", Help: "Create the table."}}
	for name, s := range map[string]Store{"Store": newMemory(noon), "Cells": Steps(newCells(noon))} {
		for _, options := range [][]storekit.Option{nil, own} {
			p := plugin(s)
			p.Options = options
			b := p.New(storekit.Env{Logger: slog.New(slog.DiscardHandler)}).(*backend)
			if got := b.Info().Options; len(got) != 2 {
				t.Fatalf("%s: got the options %+v, want namespace and create", name, got)
			}
			cfg, err := storekit.ParseConfig(b.Info().Options, []byte(`{"create":false}`))
			if err == nil {
				err = b.Configure(t.Context(), cfg)
			}
			if err == nil {
				_, err = b.Jobs(t.Context(), store.JobsRequest{Limit: 10})
			}
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if found, _, err := s.Read(t.Context(), []Range{keyRange(formatKey)}); err != nil || len(found) > 0 {
				t.Errorf("%s: got %q, %v; want no format record", name, found, err)
			}
		}
	}
}

func TestWriterClockIsDescribed(t *testing.T) {
	b := &backend{plugin: Plugin{Open: func(context.Context, storekit.Config) (Store, store.Description, error) {
		return newMemory(noon), store.Description{WriterClock: true}, nil
	}}}
	cfg, err := storekit.ParseConfig(b.Info().Options, []byte(`{}`))
	if err == nil {
		err = b.Configure(t.Context(), cfg)
	}
	if err != nil {
		t.Fatal(err)
	}
	if d, err := b.Describe(t.Context()); err != nil || !d.WriterClock || d.Clock != store.ClockStore {
		t.Errorf("got %+v, %v; want WriterClock, and the Clock that released hosts accept", d, err)
	}
}
