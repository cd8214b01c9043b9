// Command lease modifies the records of the nats plugin's lease strategy directly, bypassing the
// plugin. The conformance suite runs it; see package storekit/tamper.
package main

import (
	"context"
	"log/slog"
	"os"

	"github.com/anarchon-go/anarchon/plugins/internal/tampermain"
	"github.com/anarchon-go/anarchon/plugins/nats/natsstore"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
	"github.com/anarchon-go/anarchon/storekit/tamper"
)

func main() {
	// Package record would clear the records, but leave the namespace's stream on the server.
	if os.Args[len(os.Args)-1] == "clear" {
		tampermain.Run(natsstore.Info(), func(_ context.Context, cfg storekit.Config) (tamper.Store, error) {
			return stream{cfg: cfg}, nil
		})
		return
	}
	record.Serve(natsstore.Lease(slog.Default()))
}

// stream implements only the command clear.
type stream struct {
	tamper.Store // nil
	cfg          storekit.Config
}

func (s stream) Clear(ctx context.Context) error {
	return natsstore.New(storekit.Env{Logger: slog.Default()}).(storekit.Remover).Remove(ctx, s.cfg)
}

func (stream) Close() error { return nil }
