package textutil

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadFileStopsAtItsLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(path, make([]byte, MaxFileSize), 0o600); err != nil {
		t.Fatal(err)
	}
	if content, err := ReadFile(path); len(content) != MaxFileSize || err != nil {
		t.Errorf("at the limit: got %d bytes and %v, want %d bytes", len(content), err, MaxFileSize)
	}

	if err := os.Truncate(path, MaxFileSize+1); err != nil {
		t.Fatal(err)
	}
	want := "file " + path + " is larger than the limit of 32 MB"
	if _, err := ReadFile(path); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("above the limit: got %v, want %q", err, want)
	}
}
