package storekit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
)

// echoBackend refuses every configuration with an error that shows what it received.
type echoBackend struct {
	Unimplemented
	name    string
	locator Option
}

func (b echoBackend) Info() Info {
	return Info{Name: b.name, Version: "1.0.0", Options: []Option{b.locator, {Name: "namespace", Type: TypeString}}}
}

func (b echoBackend) Configure(_ context.Context, cfg Config) error {
	return fmt.Errorf("%w: received <%s> <%s>", store.ErrInvalid, cfg.String(b.locator.Name), cfg.String("namespace"))
}

func TestURLAndNamespace(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("PGHOST", "db")
	t.Setenv(envDirs, "")
	if err := errors.Join(os.WriteFile("url", []byte("redis://a\n"), 0o600), os.WriteFile("empty", nil, 0o600)); err != nil {
		t.Fatal(err)
	}

	newEcho := func(name, option, help string) Factory {
		return func(Env) Backend {
			return echoBackend{name: name, locator: Option{Name: option, Type: TypeString, Help: help}}
		}
	}
	echo := newEcho("echo", "url", "")

	for name, test := range map[string]struct {
		plugin Plugin
		want   string
	}{
		"both fields":          {Plugin{InProcess: echo, URL: "redis://a", Namespace: "n", Config: map[string]any{}}, "<redis://a> <n>"},
		"file":                 {Plugin{InProcess: echo, URL: "@url"}, "<redis://a> <>"},
		"connection string":    {Plugin{InProcess: echo, URL: "host=a"}, "<host=a> <>"},
		"url as an option":     {Plugin{InProcess: echo, Namespace: "n", Config: map[string]any{"url": "a"}}, "<a> <n>"},
		"released default":     {Plugin{InProcess: echo, Config: map[string]any{"namespace": "n"}}, "<> <n>"},
		"service's pool":       {Plugin{InProcess: newEcho("echo", "url", storeurl.DisabledHelp), Namespace: "n"}, "<> <n>"},
		"another option":       {Plugin{InProcess: newEcho("echo", "endpoint", ""), Namespace: "n"}, "<> <n>"},
		"PGHOST":               {Plugin{InProcess: newEcho("postgres", "url", ""), Namespace: "n"}, "<> <n>"},
		"unset variable":       {Plugin{InProcess: echo, Namespace: "n", StartWithoutStore: true}, "Plugin.URL is empty"},
		"empty option":         {Plugin{InProcess: echo, Namespace: "n", Config: map[string]any{"url": "@empty"}}, "Plugin.URL is empty"},
		"URL twice":            {Plugin{URL: "redis://:secret@a", Config: map[string]any{"addrs": "a"}}, `URL and Config["addrs"]`},
		"namespace twice":      {Plugin{Namespace: "n", Config: map[string]any{"namespace": "n"}}, `Namespace and Config["namespace"]`},
		"no scheme":            {Plugin{URL: "app:secret@a"}, "no scheme"},
		"SQLite file":          {Plugin{Name: "sqlite", URL: "data/app.db"}, "write sqlite:data/app.db"},
		"DSN for SQLite":       {Plugin{Name: "sqlite", URL: "app:secret@a/b.db"}, "as in sqlite:app.db"},
		"missing import":       {Plugin{URL: "amqp://app:secret@a"}, `import _ "github.com/anarchon-go/anarchon/plugins/rabbitmq/embed"`},
		"files are searched":   {Plugin{URL: "etcd://a", Dirs: []string{"/plugins"}}, "/plugins/anarchon-plugin-etcd"},
		"name over the scheme": {Plugin{URL: "redis://a", Name: "other"}, "plugin other: not found"},
		"path over the scheme": {Plugin{URL: "redis://a", Path: "/plugins/other"}, "plugin other: /plugins/other"},
	} {
		options := len(test.plugin.Config)
		_, err := Open(t.Context(), test.plugin)
		if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v; want an error with %q and without the password", name, err, test.want)
		}
		if len(test.plugin.Config) != options {
			t.Errorf("%s: Open changed the caller's Config to %v", name, test.plugin.Config)
		}
	}

	if err := Remove(t.Context(), Plugin{InProcess: echo, Namespace: "n"}); err == nil || !strings.Contains(err.Error(), "Plugin.URL is empty") {
		t.Errorf("Remove without a URL: got %v; want a refusal", err)
	}
}

// sharedEcho is an echoBackend whose namespace has a default, as in the bundled plugins.
type sharedEcho struct{ echoBackend }

func (b sharedEcho) Info() Info {
	info := b.echoBackend.Info()
	info.Options[1].Default = "default"
	return info
}

func TestServerNeedsNamespace(t *testing.T) {
	newEcho := func(option, help string) Factory {
		return func(Env) Backend {
			return sharedEcho{echoBackend{name: "echo", locator: Option{Name: option, Type: TypeString, Help: help}}}
		}
	}
	server := newEcho("url", "")
	pool := newEcho("url", storeurl.DisabledHelp)
	file := newEcho("path", "")
	const refusal = `if the service is already deployed without one, set it to "default"`

	for name, test := range map[string]struct {
		plugin Plugin
		want   string
	}{
		"server":              {Plugin{InProcess: server, URL: "redis://a"}, refusal},
		"default server":      {Plugin{InProcess: server}, refusal},
		"service's pool":      {Plugin{InProcess: pool}, refusal},
		"start without store": {Plugin{InProcess: server, URL: "redis://a", StartWithoutStore: true}, refusal},
		"upgrade step":        {Plugin{InProcess: server, URL: "redis://a", Namespace: "default"}, "<redis://a> <default>"},
		"option":              {Plugin{InProcess: pool, Config: map[string]any{"namespace": "n"}}, "<> <n>"},
		"misspelled option":   {Plugin{InProcess: pool, Config: map[string]any{"namespce": "n"}}, `did you mean "namespace"`},
		"file":                {Plugin{InProcess: file, Config: map[string]any{"path": "/a"}}, "<default>"},
		"line feed":           {Plugin{InProcess: pool, Namespace: "n\n"}, `"n\n", which ends in a line break`},
		"carriage return":     {Plugin{InProcess: file, Namespace: "n\r"}, `"n\r", which ends in a line break`},
		"line break kept":     {Plugin{InProcess: pool, Config: map[string]any{"namespace": "n\n"}}, "<> <n\n>"},
	} {
		_, err := Open(t.Context(), test.plugin)
		if !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v; want ErrInvalid with %q", name, err, test.want)
		}
	}
}
