package main

import (
	"testing"

	"github.com/anarchon-go/anarchon/conformance"
	"github.com/anarchon-go/anarchon/internal/harness/containers" // not in the template
)

// TestConformance builds the plugin in this directory and runs the conformance suite against
// several processes of it. That takes about two minutes; go test -short skips it.
func TestConformance(t *testing.T) {
	if testing.Short() {
		t.Skip("skipping the conformance suite in -short mode")
	}
	containers.NeedImage(t, "redis-8.8") // not in the template
	conformance.Run(t, conformance.Options{Plugin: "."})
}
