//go:build linux || darwin

package doctest

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// site is a directory with two instances, and the page that their operator follows.
type site struct {
	t         *testing.T
	bin, dir  string
	page      string
	database  string   // the SQLite file in dir
	namespace string   // empty for the default
	env       []string // the variables that the page tells its reader to set
	instances []*proc.Process
	runs      func() []string // returns a line with the slot of each run so far
}

func newSite(t *testing.T, bin, page string) *site {
	return &site{t: t, bin: bin, dir: t.TempDir(), page: page}
}

// blocks returns the page's code blocks of one language, with the system's directories replaced by
// the site's.
func (s *site) blocks(info string) (texts []string) {
	local := strings.NewReplacer("/etc/anarchon/", "./", "/usr/local/bin/", "./")
	for _, b := range parse(s.page, readPage(s.t, s.page)).blocks {
		if b.info == info {
			texts = append(texts, local.Replace(b.text))
		}
	}
	return texts
}

// command returns a script that runs the page's first command that starts with prefix, after the
// exports that precede it on the page.
func (s *site) command(prefix string) string {
	s.t.Helper()
	var exports string
	for line := range strings.Lines(strings.Join(s.blocks("sh"), "")) {
		line = strings.TrimLeft(line, " ") // a block in a list is indented
		if strings.HasPrefix(line, "export ") {
			exports += line
		} else if strings.HasPrefix(line, prefix) {
			return exports + line
		}
	}

	s.t.Fatalf("%s has no command that starts with %q", s.page, prefix)
	return ""
}

// shell returns a shell whose environment selects neither a store nor a namespace.
func (s *site) shell(script string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", script)
	cmd.Dir = s.dir
	cmd.Env = []string{"PATH=" + s.bin + ":" + os.Getenv("PATH"), "HOME=" + s.dir}
	cmd.Env = append(cmd.Env, s.env...)
	return cmd
}

// run runs the page's command that starts with prefix, requires success, and returns the output.
func (s *site) run(prefix string) string {
	s.t.Helper()
	script := s.command(prefix)
	out, err := s.shell(script).CombinedOutput()
	if err != nil {
		s.t.Fatalf("the script failed: %v\n%s\n%s", err, script, out)
	}
	return string(out)
}

// start starts two instances with a command line.
func (s *site) start(command string) {
	for range 2 {
		s.instances = append(s.instances, proc.Start(s.t, s.shell("exec "+command)))
	}
}

// stdout returns the lines that the instances have printed.
func (s *site) stdout() (lines []string) {
	for _, r := range s.instances {
		lines = slices.AppendSeq(lines, strings.Lines(r.Stdout()))
	}
	return lines
}

func (s *site) await(what string, condition func() bool) {
	s.t.Helper()
	await.Until(s.t, what, func() bool {
		if slices.ContainsFunc(s.instances, (*proc.Process).HasExited) {
			s.t.Fatalf("an instance exited while the test waited for %s", what)
		}
		return condition()
	})
}

// awaitRun waits for one more run.
func (s *site) awaitRun(what string) {
	s.t.Helper()
	before := len(s.runs())
	s.await(what, func() bool { return len(s.runs()) > before })
}

// expectPause waits until each instance has skipped another slot because of a pause, and fails if the
// job runs instead. One run may have been in progress when the pause was stored.
func (s *site) expectPause() {
	s.t.Helper()
	skips := func(r *proc.Process) int { return strings.Count(r.Stderr(), "why=paused") }
	runsBefore := len(s.runs())
	skipsOfFirst := skips(s.instances[0])
	skipsOfSecond := skips(s.instances[1])

	s.await("skipped slots", func() bool {
		if runs := s.runs(); len(runs) > runsBefore+1 {
			s.t.Fatalf("the job keeps running during the pause: %q", runs)
		}
		return skips(s.instances[0]) > skipsOfFirst && skips(s.instances[1]) > skipsOfSecond
	})
}

// stop ends the instances with Ctrl-C, and checks that no slot has run twice.
func (s *site) stop() {
	s.t.Helper()
	for _, r := range s.instances {
		r.Signal(syscall.SIGINT)
	}
	for _, r := range s.instances {
		r.AwaitSuccess()
	}

	runs := slices.Sorted(slices.Values(s.runs()))
	if len(slices.Compact(slices.Clone(runs))) != len(runs) {
		s.t.Errorf("a slot ran twice: %q", runs)
	}
}
