package storeflags

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/internal/cli"
)

func TestStoreGiven(t *testing.T) {
	for _, c := range []struct {
		env, flags string
		want       bool
	}{
		{"", "", false}, {"", "--config namespace=n", false}, {"sqlite:a", "", true},
		{"", "--store sqlite:a", true}, {"", "--plugin sqlite", true}, {"", "--config path=a", true},
	} {
		t.Setenv(cli.StoreEnv, c.env)
		var where Flags
		cmd := &cobra.Command{Run: func(*cobra.Command, []string) {}}
		where.Add(cmd)
		cmd.SetArgs(strings.Fields(c.flags))
		if err := cmd.Execute(); err != nil || where.Given() != c.want {
			t.Errorf("%+v: given is %v, error %v", c, where.Given(), err)
		}
	}
}

func TestIsOnServer(t *testing.T) {
	t.Setenv(cli.StoreEnv, "")
	for flags, want := range map[string]bool{
		"":                              false,
		"--store sqlite:a":              false,
		"--plugin mine --config path=a": false,
		"--store postgres://db/app":     true,
		"--plugin mine --config url=a":  true,
		"--store @missing":              true,
	} {
		var where Flags
		cmd := &cobra.Command{Run: func(*cobra.Command, []string) {}}
		where.Add(cmd)
		cmd.SetArgs(strings.Fields(flags))
		if err := cmd.Execute(); err != nil {
			t.Fatal(err)
		}
		if got := where.IsOnServer(); got != want {
			t.Errorf("%q: IsOnServer = %v, want %v", flags, got, want)
		}
	}
}

func TestCommandEnvOmitsCredentials(t *testing.T) {
	where := Flags{env: []string{"PGPASSWORD", "TOKEN=b", "PATH"}}
	withheld := []string{"ANARCHON_STORE=a", "PGPASSWORD=a", "TOKEN=a", "ANARCHON_PLUGIN=a"}
	kept := []string{"PATH=/bin", "ANARCHON_PLUGIN_DIR=/a", "TOKENS=a"}
	environ := slices.Concat(withheld, kept)
	original := slices.Clone(environ)

	if got := where.CommandEnv(environ); !slices.Equal(got, kept) {
		t.Errorf("CommandEnv = %q, want %q", got, kept)
	}
	if !slices.Equal(environ, original) {
		t.Errorf("the argument is now %q, want it unchanged", environ)
	}
}
