package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/cli"
)

func TestLargeFilesAreRefused(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	dir := t.TempDir()
	large := cmdtest.WriteFile(t, filepath.Join(dir, "conformance.yaml"), "")
	if err := os.Truncate(large, textutil.MaxFileSize+1); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		args []string
		code int
	}{
		{[]string{"certify", "-plugin", plugin, "-config", "path=" + path, "-certificate", large}, cli.ExitUsage},
		{[]string{"doctor", "-plugin", dir, "-config", "path=" + path}, cli.ExitUsage},
		{[]string{"conform", dir}, cli.ExitFailed},
		{[]string{"conform", "compare", large}, cli.ExitFailed},
	} {
		code, _, errs := runCommand(t, c.args...)
		wantExitCode(t, code, c.code, errs)
		wantText(t, errs, large+" is larger than the limit of 32 MB")
	}
}
