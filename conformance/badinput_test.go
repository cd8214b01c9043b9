package conformance

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/subject"

	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

// pluginWithSettings creates a directory with a link to the islands plugin and the given
// conformance.yaml, and returns the link.
func pluginWithSettings(t *testing.T, settings string) string {
	t.Helper()
	plugin, err := islands()
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	binary := filepath.Join(dir, "anarchon-plugin-islands")
	if err := os.Symlink(plugin, binary); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, subject.SettingsFile), []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	return binary
}

// A setup problem is reported as an error that names its cause, and no check runs.
func TestSetupErrorsNameTheirCause(t *testing.T) {
	kitTest(t)
	for _, tc := range []struct {
		name, settings string
		env            map[string]string
		engine         bool // needs a container engine
		wantText       string
	}{
		{name: "misspelled key", settings: "variants: {default: {konfig: {}}}", wantText: `unknown key "konfig"`},
		{name: "misspelled fault", settings: "variants: {default: {faults: {lnik: no server}}}", wantText: `unknown key "lnik"`},
		{name: "invalid YAML", settings: "variants: {default", wantText: "yaml"},
		{
			name:     "misspelled placeholder",
			settings: "variants: {default: {config: {namespace: \"${tpm}\"}}}",
			wantText: `unknown placeholder "${tpm}"`,
		},
		{
			name:     "no Docker engine",
			settings: "containers: {db: {image: no/such/image:1, port: 1}}\nvariants: {default: {config: {namespace: \"${db}\"}}}",
			env:      map[string]string{"DOCKER_HOST": "tcp://127.0.0.1:1"},
			wantText: "no container engine answers",
		},
		{
			name:     "unavailable image",
			settings: "containers: {db: {image: \"localhost:1/no/such/image:1\", port: 1}}\nvariants: {default: {config: {namespace: \"${db}\"}}}",
			engine:   true,
			wantText: "localhost:1/no/such/image:1",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.engine {
				skipUnderShort(t)
				containertest.Need(t)
			}
			for name, value := range tc.env {
				t.Setenv(name, value)
			}

			out, exit := execPlain(t, "-plugin", pluginWithSettings(t, tc.settings), "-test.run", "TestConformance")
			if exit != 1 {
				t.Errorf("exit status %d; want 1", exit)
			}
			wantOutput(t, out, "error: ", tc.wantText, "conformance: FAILED anarchon-plugin-islands/default: no check: error: ")
		})
	}
}
