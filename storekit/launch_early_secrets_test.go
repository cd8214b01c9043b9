package storekit

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// Package storekit must not import the plugins, so this test reads their tables of options in
// docs/stores. Each plugin's own tests compare its table with its Info.
func TestEarlySecretsMatchBundledPlugins(t *testing.T) {
	secretRow := regexp.MustCompile("(?m)^\\| `([^`]+)` \\| (\\w+), secret \\|")
	plugins, err := filepath.Glob("../plugins/*/embed")
	if err != nil {
		t.Fatal(err)
	}

	type secret struct{ name, kind string }
	got, want := map[secret]bool{}, map[secret]bool{}
	for _, dir := range plugins {
		page, err := os.ReadFile("../docs/stores/" + filepath.Base(filepath.Dir(dir)) + ".md")
		if err != nil {
			t.Fatal(err)
		}
		for _, row := range secretRow.FindAllStringSubmatch(string(page), -1) {
			want[secret{row[1], row[2]}] = true
		}
	}

	for _, o := range earlySecrets {
		got[secret{o.Name, string(o.Type)}] = o.Secret
	}
	if !maps.Equal(got, want) {
		t.Errorf("earlySecrets in launch.go is %v; want the secret options of the bundled plugins, %v", got, want)
	}
}
