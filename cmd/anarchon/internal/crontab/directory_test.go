//go:build unix

package crontab

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeDirectory writes the files to a new working directory.
func writeDirectory(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		must(t, os.WriteFile(name, []byte(text), 0o644))
	}
}

// checkDirectory loads the working directory, and compares its jobs and the start of each warning.
// A job is written as "FILE:LINE NAME [VARIABLES]".
func checkDirectory(t *testing.T, jobs []string, warnings ...string) *File {
	t.Helper()
	f, err := Load(".", Options{Zone: time.UTC})
	must(t, err)

	var got []string
	for _, j := range f.Jobs {
		got = append(got, fmt.Sprint(j.Position(), " ", j.Name, " ", j.Env))
	}
	if !slices.Equal(got, jobs) || !slices.EqualFunc(f.Warnings, warnings, strings.HasPrefix) {
		t.Errorf("got the jobs %q and the warnings %q, want %q and %q", got, f.Warnings, jobs, warnings)
	}
	return f
}

func TestDirectoryFilesShareOnlyNames(t *testing.T) {
	writeDirectory(t, map[string]string{
		"a": "A=1\n@daily root php y\n# anarchon: name=n\n@daily root b",
		"b": "@daily root php x",
		"c": "@daily root c\n# anarchon: name=n\n@daily root d",
	})
	checkDirectory(t, []string{"a:2 php:2 [A=1]", "a:4 n [A=1]", "b:1 php []"}, `c:3: the job at a:4 is also named "n"`)
}

func TestSkippedFileReservesNoName(t *testing.T) {
	const job = "# anarchon: name=n\n@daily root x\n"
	writeDirectory(t, map[string]string{"a": job + job, "b": job})
	checkDirectory(t, []string{"b:2 n []"}, `a:4: the job at a:2 is also named "n"`)
}

// Allocated bytes stand in for time, which would depend on the machine.
func TestCostOfDirectoryIsLinear(t *testing.T) {
	allocated := func(count int) uint64 {
		files := map[string]string{}
		for i := range count {
			files[fmt.Sprint("file", i)] = fmt.Sprintf("# anarchon: name=job%d\n@daily root x", i)
		}
		writeDirectory(t, files)

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Load(".", Options{Zone: time.UTC})
		runtime.ReadMemStats(&after)
		must(t, err)
		return after.TotalAlloc - before.TotalAlloc
	}

	if few, many := allocated(100), allocated(1000); many > 20*few {
		t.Errorf("1,000 files allocate %d bytes, want at most 20 times the %d of 100 files", many, few)
	}
}

func TestDirectoryIgnoresNamesAsCronDoes(t *testing.T) {
	const job = "@daily root a"
	writeDirectory(t, map[string]string{
		"..2027_01_01/app": job, ".hidden": job, "#a#": job, "a~": job, "a.rpmnew": job, "a.dpkg-old": job, "sub/a": job, "a.cron": job,
	})
	must(t, os.Symlink("..2027_01_01", "..data")) // the layout of a Kubernetes ConfigMap
	must(t, os.Symlink("..data/app", "app"))
	checkDirectory(t, []string{"app:1 a []"}, `.: the file "a.cron" is ignored`)
}

func TestDirectorySkipsUnsafeAndInvalidFiles(t *testing.T) {
	writeDirectory(t, map[string]string{"good": "@daily root a", "group": "@daily root b", "other": "@daily root c", "syntax": "@daily root d\n@daily /bin/e"})
	must(t, os.Chmod("group", 0o664))
	must(t, os.Chmod("other", 0o646))
	must(t, os.Symlink("missing", "link"))
	must(t, syscall.Mkfifo("pipe", 0o600))
	f := checkDirectory(t, []string{"good:1 a []"}, "group: the file has mode 0664", "link: cannot read", "other: the file has mode 0646",
		"pipe: the file is not a regular file", "syntax:2: in a directory")

	if err := f.CheckReplaces(f.Jobs); err != nil {
		t.Errorf("files that were already skipped prevent a reload: %v", err)
	}
	if err := f.CheckReplaces([]Job{{File: "syntax"}}); err == nil || !strings.HasPrefix(err.Error(), "syntax:2: ") {
		t.Errorf("a reload that would drop the jobs of a file returned %v", err)
	}

	must(t, os.Remove("good"))
	if _, err := Load(".", Options{}); err == nil {
		t.Error("a directory whose files are all skipped was accepted")
	}
}

func TestDirectoryChecksOwners(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can change the owner of a file")
	}

	writeDirectory(t, map[string]string{"file": "@daily root a", "good": "@daily root b"})
	must(t, os.Symlink("good", "link"))
	must(t, os.Symlink("file", "target"))
	must(t, os.Chown("file", 4242, 0))
	must(t, os.Lchown("link", 4242, 0))
	checkDirectory(t, []string{"good:1 b []"}, "file: the file is owned by user ID 4242", "link: the symbolic link is owned", "target: the file is owned")
}

func TestWarnsAboutPathsOfTheSystemCron(t *testing.T) {
	const job = "@daily root a"
	writeDirectory(t, map[string]string{"cron.d/a": job, "cron.d/own/a": job, "crontab": job, "own/a": job})
	must(t, os.Symlink("cron.d", "link"))
	defer func(paths []string) { systemCronPaths = paths }(systemCronPaths)
	systemCronPaths = []string{"missing", "cron.d", "crontab"}

	for path, want := range map[string]bool{
		"cron.d": true, "./cron.d/": true, "link": true, "cron.d/a": true, "crontab": true,
		"cron.d/own": false, "own": false, "own/a": false,
	} {
		f, err := Load(path, Options{System: true, Zone: time.UTC})
		must(t, err)
		if got := strings.Contains(strings.Join(f.Warnings, "\n"), "the system's cron reads"); got != want {
			t.Errorf("%s: got the warnings %q; want one about the system's cron: %t", path, f.Warnings, want)
		}
	}
}

func TestDirectoryDecodesFiles(t *testing.T) {
	// In UTF-16, the job lies beyond maxSize bytes.
	text := "#" + strings.Repeat("x", maxSize/2) + "\r\n@daily root a\r\n"
	for _, content := range markedEncodings(text) {
		writeDirectory(t, map[string]string{"file": content})
		checkDirectory(t, []string{"file:2 a []"})
	}
}

func TestDirectoryAcceptsJoinedFiles(t *testing.T) {
	writeDirectory(t, map[string]string{"file": "\ufeff# one\n\ufeff@daily root a\n"})
	checkDirectory(t, []string{"file:2 a []"})
}
