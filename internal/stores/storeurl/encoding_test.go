package storeurl

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFileWrittenByPowerShell(t *testing.T) {
	for encoding, content := range map[string]string{
		"UTF-8":             "sqlite:é\r\n",
		"UTF-8 with a mark": "\ufeffsqlite:é\r\n",
		"UTF-16":            "\xff\xfes\x00q\x00l\x00i\x00t\x00e\x00:\x00\xe9\x00\r\x00\n\x00",
	} {
		t.Run(encoding, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "store")
			if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}

			got, err := Read("@"+file, "")
			if err != nil {
				t.Fatal(err)
			}

			want := URL{Plugin: "sqlite", Option: "path", Value: "é"}
			if got != want {
				t.Errorf("URL = %+v, want %+v", got, want)
			}
		})
	}
}
