package main

import (
	"os"
	"testing"
)

func TestDocumentIsCurrent(t *testing.T) {
	const path = "../../docs/internals/conformance-matrix.md"
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(b) != page() {
		t.Errorf("%s is out of date; run make generate", path)
	}
}
