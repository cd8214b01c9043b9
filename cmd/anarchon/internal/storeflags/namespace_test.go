package storeflags

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestNamespacePrecedence(t *testing.T) {
	for name, c := range map[string]struct {
		env, flags             string
		ignoreEnv, lacksOption bool
		want                   Namespace
		wantErr                string
	}{
		"default":                  {want: "default"},
		"variable":                 {env: "e", want: "e"},
		"variable and store flag":  {env: "e", flags: "--store sqlite:a", want: "e"},
		"variable and plugin flag": {env: "e", flags: "--plugin sqlite --config path=a", want: "e"},
		"flag over variable":       {env: "e", flags: "--namespace f", want: "f"},
		"config over variable":     {env: "e", flags: "--config namespace=c", want: "c"},
		"flag equals config":       {flags: "--namespace c --config namespace=c", want: "c"},
		"flag differs from config": {flags: "--namespace f --config namespace=c", wantErr: "give only one"},
		"empty flag":               {env: "e", flags: "--namespace=", wantErr: "-namespace is empty"},
		"line break":               {env: "e\n", wantErr: `-config namespace=e$'\n'`},
		"carriage return":          {env: "e\r", wantErr: `ANARCHON_NAMESPACE is "e\r"`},
		"line break in flag":       {env: "e", flags: "--namespace f\r\n", wantErr: `-namespace is "f\r\n"`},
		"line break kept":          {env: "e\n", flags: "--config namespace=e\n", want: "e\n"},
		"line break overridden":    {env: "e\n", flags: "--namespace f", want: "f"},
		"variable ignored":         {env: "e", ignoreEnv: true, want: "default"},
		"flag not ignored":         {env: "e", flags: "--namespace f", ignoreEnv: true, want: "f"},
		"variable without option":  {env: "e", lacksOption: true},
		"flag without option":      {flags: "--namespace f", lacksOption: true, wantErr: "has no option namespace"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(NamespaceEnv, c.env)
			where := Flags{URL: cli.Store{IgnoreEnv: c.ignoreEnv}}
			var p Plugin
			if !c.lacksOption {
				p.Info.Options = []storekit.Option{{Name: "namespace", Default: "default"}}
			}

			cmd := &cobra.Command{SilenceErrors: true, SilenceUsage: true, RunE: func(*cobra.Command, []string) (err error) {
				p.Config = where.config.Values()
				p, err = where.applyNamespace(p)
				return err
			}}
			where.Add(cmd)
			cmd.SetArgs(strings.FieldsFunc(c.flags, func(r rune) bool { return r == ' ' }))

			err := cmd.Execute()
			if c.wantErr != "" {
				if cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), c.wantErr) {
					t.Errorf("got %v, want a usage error with %q", err, c.wantErr)
				}
			} else if got := Namespace(p.Value("namespace")); err != nil || got != c.want || where.Namespace() != c.want {
				t.Errorf("the plugin gets %q and messages name %q, error %v; want %q", got, where.Namespace(), err, c.want)
			}
		})
	}
}
