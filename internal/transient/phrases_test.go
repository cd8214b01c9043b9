package transient

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// If storekit rewords one of these errors, a crash becomes retryable or a timeout becomes final
// without any other test noticing.
func TestStorekitStillUsesThePhrases(t *testing.T) {
	files, err := filepath.Glob("../../storekit/*.go")
	if err != nil {
		t.Fatal(err)
	}
	files = append(files, "../../storekit/backend/network.go")
	var source strings.Builder
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		source.Write(text)
	}
	for _, phrase := range slices.Concat(crashPhrases, closePhrases, []string{timeoutHint}) {
		if !strings.Contains(source.String(), phrase) {
			t.Errorf("storekit has no error with the phrase %q; update this package", phrase)
		}
	}
}
