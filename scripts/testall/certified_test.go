package main

import (
	"os"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/bundled"
)

// certifiedVariants returns CERTIFIED from the Makefile in the current directory: one variant for
// each backend and strategy.
func certifiedVariants(t *testing.T) []string {
	t.Helper()
	makefile, err := os.ReadFile("Makefile")
	if err != nil {
		t.Fatal(err)
	}

	for line := range strings.Lines(string(makefile)) {
		if variants, ok := strings.CutPrefix(line, "CERTIFIED = "); ok {
			return strings.Fields(variants)
		}
	}
	t.Fatal("the Makefile does not set CERTIFIED")
	return nil
}

func TestEveryBundledStoreIsCertified(t *testing.T) {
	t.Chdir("../..")
	bundled.WantAll(t, ".", "CERTIFIED in the Makefile", certifiedVariants(t))
}
