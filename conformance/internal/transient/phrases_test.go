package transient

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// If storekit rewords one of these errors, a crash becomes retryable without any other test
// noticing.
func TestStorekitStillUsesTheCrashPhrases(t *testing.T) {
	files, err := filepath.Glob("../../../storekit/*.go")
	if err != nil {
		t.Fatal(err)
	}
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
	for _, phrase := range crashPhrases {
		if !strings.Contains(source.String(), phrase) {
			t.Errorf("storekit has no error with the phrase %q; update crashPhrases", phrase)
		}
	}
}
