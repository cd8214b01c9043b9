// Command lease modifies the records of the nats plugin's lease strategy directly, bypassing the
// plugin. The conformance suite runs it; see tamper in package conformance/subject.
package main

import (
	"log/slog"

	"github.com/anarchon-go/anarchon/plugins/nats/natsstore"
	"github.com/anarchon-go/anarchon/storekit/record"
)

func main() { record.Serve(natsstore.Lease(slog.Default())) }
