package conformance_test

import (
	"testing"

	"github.com/anarchon-go/anarchon/conformance"
)

// Put the test in the plugin's own module, next to its main package:
//
//	func TestConformance(t *testing.T) { … }
func ExampleRun() {
	_ = func(t *testing.T) {
		conformance.Run(t, conformance.Options{Plugin: "."})
	}
}
