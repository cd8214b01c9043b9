// Command results prints the part of docs/stores/conformance-results.md that describes each backend:
// the three answers of its certificate, and the checks that the run did not cover.
//
// scripts/backends.sh runs it in the repository's root, with the certificates as arguments.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/anarchon-go/anarchon/conformance/report"
	"github.com/anarchon-go/anarchon/conformance/subject"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: results CERTIFICATE ...")
		os.Exit(2)
	}

	for _, path := range os.Args[1:] {
		if err := printSection(path); err != nil {
			fmt.Fprintln(os.Stderr, "results:", err)
			os.Exit(1)
		}
	}
}

func printSection(path string) error {
	c, err := report.ReadCertificate(path)
	if err != nil {
		return err
	}

	variants, err := readVariants(filepath.Join("plugins", c.Subject.Plugin, subject.SettingsFile))
	if err != nil {
		return err
	}

	_, err = fmt.Println(section(c, variants))
	return err
}
