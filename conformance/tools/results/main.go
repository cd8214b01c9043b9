// Command results prints the last two tables of docs/stores/conformance-results.md: the three answers
// of each certificate, and the checks that the runs did not cover.
//
// scripts/backends.sh runs it in the repository's root, with the certificates as arguments.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/anarchon-go/anarchon/conformance/internal/report"
	"github.com/anarchon-go/anarchon/conformance/internal/subject"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: results CERTIFICATE ...")
		os.Exit(2)
	}

	var runs []run
	for _, path := range os.Args[1:] {
		r, err := readRun(path)
		if err != nil {
			fatal(err)
		}
		runs = append(runs, r)
	}

	_, err := fmt.Printf("## What the runs observed\n\n%s\n%s\n## Checks that were not covered\n\n%s", propertyTable(runs), legend, gapTable(runs))
	if err != nil {
		fatal(err)
	}
}

func fatal(err error) {
	fmt.Fprintln(os.Stderr, "results:", err)
	os.Exit(1)
}

// run is one run of the conformance suite.
type run struct {
	certificate report.Certificate
	variants    []variant // all variants of the plugin
}

// name returns the run's plugin and variant, as in "nats/lease".
func (r run) name() string {
	return r.certificate.Subject.Plugin + "/" + r.certificate.Subject.Variant
}

// readRun reads the certificate at path, and the settings of its plugin.
func readRun(path string) (run, error) {
	c, err := report.ReadCertificate(path)
	if err != nil {
		return run{}, err
	}

	variants, err := readVariants(filepath.Join("plugins", c.Subject.Plugin, subject.SettingsFile))
	if err != nil {
		return run{}, err
	}
	return run{certificate: c, variants: variants}, nil
}
