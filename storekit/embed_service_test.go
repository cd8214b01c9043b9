package storekit

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// urlBackend has the name and the option url of the PostgreSQL plugin, and opens no store.
type urlBackend struct {
	Backend
	onConfigure func()
}

func (urlBackend) Info() Info {
	return Info{Name: "postgres", Version: "1.0.0", Options: []Option{
		{Name: "url", Type: TypeString, Secret: true}, {Name: "namespace", Type: TypeString},
		{Name: "password", Type: TypeString, Secret: true},
	}}
}

func (b urlBackend) Configure(context.Context, Config) error { b.onConfigure(); return nil }
func (urlBackend) Close(context.Context) error               { return nil }
func (urlBackend) Remove(context.Context, Config) error      { return nil }

// actAsPostgresService is a service that embeds one plugin, opens the URL in its first argument and
// removes its namespace. init selects what its packages do before Embed.
func actAsPostgresService(init string) {
	isPlugin := os.Getenv(envEmbedded) != ""
	p := Plugin{URL: os.Args[1], Namespace: "n"}
	onConfigure := func() {}
	switch init {
	case "prints":
		if isPlugin {
			fmt.Print("banner|1|a|b\nusing ", p.URL, "\nno line break")
		}
	case "prints the password":
		p.Config = map[string]any{"password": "hunter2-option"}
		if isPlugin {
			fmt.Println("using", p.Config["password"])
		}
	case "binds":
		listener, err := net.Listen("unix", "port")
		if err != nil {
			log.Fatal(err)
		}
		defer listener.Close()
	case "exits later":
		onConfigure = func() { os.Exit(3) }
	case "blocks":
		p.StartTimeout = 100 * time.Millisecond
		if isPlugin {
			time.Sleep(waitTimeout)
		}
	}

	Embed(func(env Env) Backend { return urlBackend{newFake(env), onConfigure} })
	c, err := Open(context.Background(), p)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("opened", c.Info().Name, c.Close(), "removed", Remove(context.Background(), p))
}

func TestExistingServiceOpensItsStore(t *testing.T) {
	const keywords, opened = "user=app password=hunter2 host=db", "opened postgres <nil> removed <nil>"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "url"), []byte(keywords+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	for name, test := range map[string]struct {
		init, url string
		want      []string
	}{
		"connection string":     {"is empty", keywords, []string{opened}},
		"string in a file":      {"is empty", "@url", []string{opened}},
		"another plugin's DSN":  {"is empty", "app:hunter2@tcp(db)/app", []string{"no scheme", "Plugin.Name"}},
		"init prints":           {"prints", keywords, []string{opened, "INFO banner|1|a|b", "INFO using [secret]", "INFO no line break "}},
		"init prints an option": {"prints the password", "host=db", []string{opened, "INFO using [secret]"}},
		"init binds a port":     {"binds", keywords, []string{"address already in use", "Plugin.InProcess", "Embed first thing in main"}},
		"goroutine exits":       {"exits later", keywords, []string{"exit status 3", "Plugin.InProcess"}},
		"init blocks":           {"blocks", keywords, []string{"no handshake in time", "Plugin.InProcess"}},
	} {
		cmd := exec.Command(selfPath(t), test.url)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), envActAs+"=embeds postgres, "+test.init)
		out, err := cmd.CombinedOutput()
		for _, want := range test.want {
			if err != nil || !strings.Contains(string(out), want) || strings.Contains(string(out), "hunter2") {
				t.Errorf("%s: got %v and this output; want %q and no password:\n%s", name, err, want, out)
			}
		}
	}
}
