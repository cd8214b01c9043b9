package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// The manual's commands work in a clean git repository, where writing the report changes what Go
// stamps into the next build.
func TestCertificateInAGitRepository(t *testing.T) {
	tier.Nightly(t, "builds a new backend twice")

	checkout, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	commands := certificateCommands(t)
	storeOptions := "path=" + filepath.Join(t.TempDir(), "jobs.db") + " -config create=true"

	t.Setenv("GOFLAGS", "-buildvcs=auto") // the default, which a machine's settings may override
	t.Chdir(t.TempDir())
	mustSucceed := func(args ...string) string {
		t.Helper()
		code, out, errs := runCommand(t, args...)
		if code != cli.ExitOK {
			t.Fatalf("anarchon %s: exit code %d, want success\n%s%s", strings.Join(args, " "), code, out, errs)
		}
		return out
	}

	mustSucceed("new-backend", "mybackend", "-anarchon", checkout)
	mustRun(t, ".", nil, "git", "init")
	mustRun(t, ".", nil, "git", "add", ".")
	mustRun(t, ".", nil, "git", "-c", "user.name=a", "-c", "user.email=a@example.org", "-c", "commit.gpgsign=false", "commit", "-m", "new")

	const certificate = "report/conformance.json"
	for _, line := range commands {
		words := strings.Fields(strings.Replace(line, "url=@/run/secrets/db", storeOptions, 1))
		switch {
		case words[0] != "anarchon":
			mustRun(t, ".", nil, words[0], words[1:]...)
		case words[1] == "conform":
			mustSucceed(append(words[1:], "-run", "^remove/namespace$")...)
			markComplete(t, certificate)
		default:
			wantNoText(t, mustSucceed(words[1:]...), "left behind")
		}
	}

	// A second build has another hash, and the error explains why.
	code, _, errs := runCommand(t, strings.Fields("certify -plugin ./mybackend -certificate "+certificate+" -config "+storeOptions)...)
	wantExitCode(t, code, cli.ExitUsage, errs)
	wantText(t, errs, "build the plugin once")
}

// certificateCommands returns the lines of the manual's code block that passes a certificate to certify.
func certificateCommands(t *testing.T) []string {
	t.Helper()
	page, err := os.ReadFile("../../docs/stores/doctor-and-certify.md")
	if err != nil {
		t.Fatal(err)
	}

	block := regexp.MustCompile("```sh\n([^`]* -certificate [^`]*)\n```").FindSubmatch(page)
	if block == nil {
		t.Fatal("the page has no code block with -certificate")
	}
	return strings.Split(string(block[1]), "\n")
}

// markComplete makes the certificate of a partial run pass for that of the whole suite, which takes minutes.
func markComplete(t *testing.T, certificate string) {
	t.Helper()
	text, err := os.ReadFile(certificate)
	if err != nil {
		t.Fatal(err)
	}

	text = bytes.Replace(text, []byte(`"complete": false`), []byte(`"complete": true`), 1)
	if err := os.WriteFile(certificate, text, 0o644); err != nil {
		t.Fatal(err)
	}
}
