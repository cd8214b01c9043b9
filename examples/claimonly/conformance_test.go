package main

import (
	"testing"

	"github.com/anarchon-go/anarchon/conformance"
)

// TestConformance builds the plugin in this directory and runs the conformance suite against
// several processes of it. That takes about two minutes; go test -short skips it.
func TestConformance(t *testing.T) {
	if testing.Short() {
		t.Skip("skipping the conformance suite in -short mode")
	}
	conformance.Run(t, conformance.Options{Plugin: "."})
}
