// Command notices prints the licenses and notices of the code that is linked into the given
// programs: that of Go itself, and of every module except the main one. make release adds the
// output to each archive.
//
//	go run ./tools/notices linux/amd64 ./cmd/anarchon
//
// It assumes a build without cgo, as in a release, and fails if a module has no license file.
package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const introduction = `anarchon's programs contain the following software, unmodified. Each program contains a part
of this list, which "go version -m PROGRAM" prints. The source code of each entry is available
as shown, under that entry's license.
`

func main() {
	if len(os.Args) < 3 || !strings.Contains(os.Args[1], "/") {
		fmt.Fprintln(os.Stderr, "usage: notices SYSTEM/ARCH PACKAGE...")
		os.Exit(2)
	}

	text, err := notices(os.Args[1], os.Args[2:]...)
	if err == nil {
		_, err = os.Stdout.WriteString(text)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "notices:", err)
		os.Exit(1)
	}
}

// notices returns the text for programs that are built for target, such as linux/amd64. The text
// contains no local path, so that a release is reproducible.
func notices(target string, programs ...string) (string, error) {
	components, err := linkedComponents(target, programs)
	if err != nil {
		return "", err
	}

	var out strings.Builder
	out.WriteString(introduction)
	for _, c := range components {
		files, err := c.legalFiles()
		if err != nil {
			return "", err
		}

		fmt.Fprintf(&out, "\n%s\n%s\nSource: %s\n", strings.Repeat("=", 80), c.name, c.source)
		for _, file := range files {
			text, err := os.ReadFile(filepath.Join(c.root, file))
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&out, "\n--- %s\n\n%s\n", filepath.ToSlash(file), bytes.TrimRight(text, "\r\n"))
		}
	}
	return out.String(), nil
}
