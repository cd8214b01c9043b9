package storekit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
)

// A password that is rotated in its file reaches both the running plugin and the next process, and
// is still redacted.
func TestPasswordRotation(t *testing.T) {
	inBothForms(t, testPasswordIsChangedUnderThePlugin)
}

func testPasswordIsChangedUnderThePlugin(t *testing.T, plugin func(config map[string]any) Plugin) {
	file := filepath.Join(t.TempDir(), "password")
	write := func(password string) {
		t.Helper()
		// Replace the file with a new one, as secret managers do.
		if err := os.WriteFile(file+".new", []byte(password+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(file+".new", file); err != nil {
			t.Fatal(err)
		}
	}

	write("first-secret")
	log := new(testlog.Buffer)
	p := plugin(map[string]any{"password": "@" + file})
	p.Logger = log.Logger()
	c := open(t, p)

	check := func(want string) {
		t.Helper()
		answer, err := c.Claim(t.Context(), claim("reveal the password"))
		if err != nil || answer.Holder != want {
			t.Errorf("the plugin's password is %q, %v; want %q", answer.Holder, err, want)
		}
		_, err = c.Claim(t.Context(), claim("error:no"))
		if err == nil || strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "[secret]") {
			t.Errorf("the error shows the password: %v", err)
		}
	}

	check("first-secret")
	write("")
	check("first-secret") // the value is kept if its file is emptied
	write("second-secret")
	check("second-secret")
	write("")
	check("second-secret") // the last value is kept, not the first

	if !c.current().proc.InProcess() { // an in-process backend is never restarted
		kill := func() {
			dead := c.current()
			dead.proc.Kill()
			<-dead.proc.Done()
		}
		write("third-secret")
		kill()
		check("third-secret")

		write(" \n")
		kill()
		check("third-secret") // the next process does not receive a blank value

		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
		check("third-secret") // the value is kept if its file is missing
		kill()
		check("third-secret") // also for the next process

		write("fourth-secret")
		for range 2 { // the first poll may have begun before the write
			c.lastValues.byFile.Delete(file)
			await.Until(t, "the host to read the file", func() bool {
				value, _ := c.lastValues.byFile.Load(file)
				return value == "fourth-secret"
			})
		}
		write("")
		if got := c.current().log.Scrub("fourth-secret"); got != "[secret]" {
			t.Errorf("a password that only a poll has seen is shown as %q", got)
		}
		kill()
		check("fourth-secret") // also if no process was started with the value
	}

	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(log.String(), "-secret") {
		t.Errorf("the log shows a password:\n%s", log)
	}
}
