package storekit

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOptionFileWrittenByPowerShell(t *testing.T) {
	for encoding, content := range map[string]string{
		"UTF-8":             "clé \r\n",
		"UTF-8 with a mark": "\ufeffclé \r\n",
		"UTF-16":            "\xff\xfec\x00l\x00\xe9\x00 \x00\r\x00\n\x00",
	} {
		t.Run(encoding, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "password")
			if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}

			schema := []Option{{Name: "password", Type: TypeString, Secret: true, Help: "The password."}}
			config, err := ReadConfig(schema, map[string]any{"password": "@" + file})
			if err != nil {
				t.Fatal(err)
			}

			const want = "clé "
			if got := config.String("password"); got != want {
				t.Errorf("String = %q, want %q", got, want)
			}
			if got := config.Current("password"); got != want {
				t.Errorf("Current = %q, want %q", got, want)
			}
		})
	}
}
