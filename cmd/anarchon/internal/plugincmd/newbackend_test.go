package plugincmd

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// exampleOnly matches a line of an example that its template must not have. The claim-only example is
// part of go test ./..., so it skips its test without a container engine. A new backend must fail
// instead, because "ok" would suggest that it conforms.
var exampleOnly = regexp.MustCompile(`(?m)^.* // not in the template\n`)

// Each template of new-backend is otherwise identical to its example, which is compiled and tested.
func TestNewBackendIsTheExample(t *testing.T) {
	for _, template := range []backendTemplate{storeTemplate, cellsTemplate, claimOnlyTemplate} {
		t.Run(template.example, func(t *testing.T) { compareWithExample(t, template.example) })
	}
}

func compareWithExample(t *testing.T, dir string) {
	embedded, err := fs.ReadDir(newBackendFiles, "newbackend/"+dir)
	if err != nil || len(embedded) != 3 {
		t.Fatalf("%d files, %v; want the program, its test and its settings", len(embedded), err)
	}

	for _, f := range embedded {
		example := filepath.Join("../../../../examples", dir, strings.TrimSuffix(f.Name(), ".txt"))
		want, err := os.ReadFile(example)
		if err != nil {
			t.Fatal(err)
		}
		want = exampleOnly.ReplaceAll(want, nil)

		if got, err := newBackendFiles.ReadFile("newbackend/" + dir + "/" + f.Name()); err != nil || !bytes.Equal(got, want) {
			t.Errorf("newbackend/%s/%s differs from %s, %v: copy it", dir, f.Name(), example, err)
		}
	}
}
