//go:build linux || darwin

package croncmd

import (
	"context"
	"net/http/httptest"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
)

// watchedDaemon is a daemon with -watch that runs only during expect.
type watchedDaemon struct {
	*cronDaemon
	t      *testing.T
	output *strings.Builder
}

func startWatching(t *testing.T, path string) watchedDaemon {
	d, log, start := newTestDaemon(t, newFaultyStore(), path)
	d.watcher = new(changeDetector)
	d.source.options.Zone = time.UTC
	var err error
	if d.metrics, err = newCronMetrics(); err != nil {
		t.Fatal(err)
	}
	start()
	return watchedDaemon{cronDaemon: d, t: t, output: log}
}

var reloadMessage = regexp.MustCompile(`msg="crontab (reloaded|not reloaded|is empty)`)

// expect serves reloads for the given number of polls. It then checks the jobs, and the messages about
// reloads that were logged meanwhile. A change is applied at the second poll that sees it, and ten polls
// show that nothing more happens.
func (d watchedDaemon) expect(polls time.Duration, wantJobs, wantMessages string) {
	d.t.Helper()
	d.output.Reset()
	ctx, cancel := context.WithTimeout(d.t.Context(), polls*watchInterval+time.Second)
	defer cancel()
	d.serveReloads(ctx, nil)

	var messages []string
	for _, match := range reloadMessage.FindAllStringSubmatch(d.output.String(), -1) {
		messages = append(messages, match[1])
	}
	if jobs := joinNames(d.jobs); jobs != wantJobs || strings.Join(messages, ", ") != wantMessages {
		d.t.Errorf("the jobs are %q, want %q and the messages %q; the log:\n%s", jobs, wantJobs, wantMessages, d.output)
	}
}

// expectNotApplied checks the value of the gauge that the alert CrontabNotApplied selects.
func (d watchedDaemon) expectNotApplied(want string) {
	d.t.Helper()
	scrape := httptest.NewRecorder()
	d.metrics.ServeHTTP(scrape, httptest.NewRequest("GET", MetricsPath, nil))
	if line := "anarchon_cron_crontab_not_applied " + want; !strings.Contains(scrape.Body.String(), "\n"+line+"\n") {
		d.t.Errorf("the metrics lack %q:\n%s", line, scrape.Body)
	}
}

func TestWatchReportsARejectedEditUntilItIsUndone(t *testing.T) {
	for name, test := range map[string]struct{ edit, message string }{
		"invalid": {"@dayly a", "not reloaded"},
		"empty":   {"", "is empty"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path := cmdtest.WriteFile(t, filepath.Join(t.TempDir(), "crontab"), "@daily a")
				d := startWatching(t, path)
				d.expectNotApplied("0")
				for _, program := range []string{"a", "b"} { // the previous content, and then new content
					cmdtest.WriteFile(t, path, test.edit)
					d.expect(10, "a", test.message)
					d.expectNotApplied("1")

					cmdtest.WriteFile(t, path, "@daily "+program)
					d.expect(2, program, "reloaded")
					d.expectNotApplied("0")
				}
			})
		})
	}
}

func TestWatchFollowsAFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "crontab")
		write := func(text string) { cmdtest.WriteFile(t, path, text) }
		write("@daily a")
		d := startWatching(t, path)
		d.expect(10, "a", "")

		// A file that is still being written is not loaded.
		for _, unfinished := range []string{"@daily b", "@daily b\n@daily c"} {
			write(unfinished)
			d.expect(1, "a", "")
		}
		d.expect(1, "b c", "reloaded")

		// An invalid, empty or missing file leaves the jobs as they are.
		write("@dayly d")
		d.expect(10, "b c", "not reloaded")

		for _, empty := range []string{"", " \n"} {
			write(empty)
			d.expect(10, "b c", "is empty")
		}

		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		d.expect(10, "b c", "is empty")

		write("@daily d")
		d.expect(2, "d", "reloaded")

		// A signal applies an empty file. The polls must notice the restored file without having seen it empty.
		write("")
		d.reload(t.Context())
		write("@daily d")
		d.expect(2, "d", "reloaded")

		write("# no jobs")
		d.expect(2, "", "reloaded")
	})
}

func TestWatchRemovesALineWithOrWithoutAFinalLineBreak(t *testing.T) {
	for _, edit := range []string{"@daily a\n", "@daily a"} {
		synctest.Test(t, func(t *testing.T) {
			path := cmdtest.WriteFile(t, filepath.Join(t.TempDir(), "crontab"), "@daily a\n@daily b\n")
			d := startWatching(t, path)

			cmdtest.WriteFile(t, path, edit) // keeps the inode
			d.expect(2, "a", "reloaded")
			d.expectNotApplied("0")
		})
	}
}

func TestWatchFollowsADirectory(t *testing.T) {
	self, err := user.Current()
	if err != nil {
		t.Skip("the test needs a named user who can run commands")
	}

	synctest.Test(t, func(t *testing.T) {
		t.Chdir(t.TempDir())
		write := func(file, program string) { cmdtest.WriteFile(t, file, "@daily "+self.Username+" "+program) }
		must := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}

		write("first", "a")
		d := startWatching(t, ".")

		write(".first.swp", "ignored")
		d.expect(10, "a", "")

		// A file that others can write is skipped until its mode is repaired.
		write("second", "b")
		must(os.Chmod("second", 0o666))
		d.expect(10, "a", "reloaded")
		d.expectNotApplied("1")

		must(os.Chmod("second", 0o644))
		d.expect(2, "a b", "reloaded")
		d.expectNotApplied("0")

		must(os.Remove("first"))
		d.expect(2, "b", "reloaded")
		must(os.Rename("second", "second.old"))
		d.expect(10, "b", "is empty")
	})
}

// The kubelet never modifies a ConfigMap's file or its link. It writes a new directory, renames a new
// link over ..data, and removes the old directory.
func TestWatchFollowsAConfigMap(t *testing.T) {
	self, err := user.Current()
	if err != nil {
		t.Skip("the test needs a named user who can run commands")
	}

	for name, test := range map[string]struct{ path, prefix string }{
		"file":      {"crontab", "@daily "},
		"directory": {".", "@daily " + self.Username + " "},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				t.Chdir(t.TempDir())
				must := func(err error) {
					if err != nil {
						t.Fatal(err)
					}
				}
				publish := func(version, program string) {
					previous, _ := os.Readlink("..data") // empty for the first version
					must(os.Mkdir(version, 0o755))
					cmdtest.WriteFile(t, filepath.Join(version, "crontab"), test.prefix+program)
					must(os.Symlink(version, "..data_tmp"))
					must(os.Rename("..data_tmp", "..data"))
					must(os.RemoveAll(previous))
				}

				publish("..1", "a")
				must(os.Symlink("..data/crontab", "crontab"))
				d := startWatching(t, test.path)
				d.expect(10, "a", "")

				publish("..2", "b")
				d.expect(2, "b", "reloaded")
				publish("..3", "b") // as when another key of the ConfigMap changes
				d.expect(10, "b", "")
				publish("..4", "c")
				d.expect(2, "c", "reloaded")
			})
		})
	}
}
