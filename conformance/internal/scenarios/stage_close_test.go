package scenarios

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/subject"
)

func TestCloseClearsUsersStore(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil || testing.Short() {
		t.Skip("the test builds a plugin and needs a shell")
	}
	dir := t.TempDir()
	binary, err := subject.Build(t.Context(), "../../../examples/mybackend", dir)
	if err != nil {
		t.Fatal(err)
	}

	// The tamper program logs its operation and its options.
	const settings = `variants: {default: {tamper: [sh, -c, 'echo "$0 $(cat)" >>log'], clear: true}}`
	if err := os.WriteFile(filepath.Join(dir, subject.SettingsFile), []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	st, err := Open(t.Context(), Options{Path: binary, Config: map[string]string{"path": filepath.Join(dir, "jobs.db")}})
	if err != nil {
		t.Fatal(err)
	}

	play := &Play{stage: st, namespace: "scene_1"}
	play.plugin("")
	if err := st.Close(); err != nil {
		t.Fatal(err)
	}

	log, err := os.ReadFile(filepath.Join(dir, "log"))
	if want := `clear {"namespace":"scene_1"`; !strings.Contains(string(log), want) {
		t.Errorf("the tamper program logged %q, error %v; want a line with %q", log, err, want)
	}
}
