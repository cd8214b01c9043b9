//go:build unix

package cli

import (
	"fmt"
	"maps"
	"os"
	"testing"

	"github.com/spf13/cobra"
)

func TestConfigReadsOnlyPipes(t *testing.T) {
	pipe := func(text string) string {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close() })
		fmt.Fprintln(w, text)
		w.Close()
		return fmt.Sprint("@/dev/fd/", r.Fd())
	}
	t.Chdir(t.TempDir())
	if err := os.WriteFile("regular", []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}

	var got Config
	cmd := &cobra.Command{Run: func(*cobra.Command, []string) {}}
	got.Add(cmd)
	cmd.SetArgs([]string{
		"--config=a=" + pipe("redis://cache"), "--config=b=" + pipe("@home"),
		"--config=c=@regular", "--config=d=@missing", "--config=e=@@literal",
	})
	if err := cmd.Execute(); err != nil {
		t.Fatal(err)
	}

	want := Config{"a": "redis://cache", "b": "@@home", "c": "@regular", "d": "@missing", "e": "@@literal"}
	if !maps.Equal(got, want) {
		t.Errorf("Config = %q, want %q", got, want)
	}
}
