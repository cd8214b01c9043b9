// Command matrix generates docs/internals/conformance-matrix.md. The page lists each promise, the
// checks that test it, and the mutants that those checks detect.
//
// The page is not committed: make matrix writes it, and make release adds it to the archives.
package main

import (
	"fmt"
	"os"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: matrix FILE")
		os.Exit(2)
	}
	if err := os.WriteFile(os.Args[1], []byte(page()), 0o644); err != nil {
		fmt.Fprintln(os.Stderr, "matrix:", err)
		os.Exit(1)
	}
}
