package backend_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

var form = backend.Form{
	Text:  "db://[user[:password]@]host[:port][,host[:port]…][/name]",
	Ports: map[string]string{"db": "70", "dbs": "71"}, Path: true,
}

func TestParseURL(t *testing.T) {
	for text, want := range map[string]string{
		"h":                                "db://h:70",
		"db://h":                           "db://h:70",
		"dbs://h/":                         "dbs://h:71/",
		" db://h:7 ":                       "db://h:7",
		"[::1]":                            "db://[::1]:70",
		"db://u:p%2F%40@h/a%2Fb":           "db://u:p%2F%40@h:70/a%2Fb",
		"a,b:7":                            "db://a:70 db://b:7",
		"dbs://u:p,q@a, b:7,[::1],/v":      "dbs://u:p,q@a:71/v dbs://u:p,q@b:7/v dbs://u:p,q@[::1]:71/v",
		"db://u:p@a,c:7, dbs://v:q@b/name": "db://u:p@a:70 db://u:p@c:7 dbs://v:q@b:71/name",
	} {
		urls, err := form.ParseURL(text)
		if err != nil {
			t.Errorf("ParseURL(%q): %v", text, err)
			continue
		}

		got := make([]string, len(urls))
		for i, u := range urls {
			got[i] = u.String()
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s is %s; want %s", text, got, want)
		}
	}
}

// The error for a bad URL says what is wrong without revealing a secret.
func TestBadURL(t *testing.T) {
	bare := form
	bare.Path = false
	for text, words := range map[string]string{
		"":                      "no host",
		" , ,":                  "no host",
		"db://u:hunter2@":       "no host",
		"http://u:hunter2@h":    "begin with db or dbs",
		"db://a,http://hunter2": "server 2, must begin with db",
		"db://u:hunter2/x@h:1":  "%2F",
		"db://u:hunter2%zz@h":   "%25",
		"db://u:hunter2#x@h":    "can't be read",
		"db://h?pass=hunter2":   "after ?",
		"db://h?":               "after ?",
		"db://h#hunter2":        "%23",
		"db://h:0":              "65535",
		"db://u:70000":          "65535",
		"db://h/hunter2":        "nothing may follow",
	} {
		_, err := bare.ParseURL(text)
		if !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), words) {
			t.Errorf("ParseURL(%q): %v; want ErrInvalid with %q", text, err, words)
			continue
		}
		if strings.Contains(err.Error(), "hunter2") || strings.Contains(err.Error(), "70000") {
			t.Errorf("ParseURL(%q) reveals the password: %v", text, err)
		}
	}
}

var options = slices.Concat(backend.TLSOptions("dbs"), []storekit.Option{
	{Name: "user", Type: storekit.TypeString}, {Name: "password", Type: storekit.TypeString, Secret: true},
})

func config(t *testing.T, values map[string]any) storekit.Config {
	t.Helper()
	cfg, err := storekit.ReadConfig(options, values)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestLogin(t *testing.T) {
	for _, c := range []struct {
		url     string
		options map[string]any
		want    string
	}{
		{"h", nil, `"" "" <nil>`},
		{"h", map[string]any{"user": "u", "password": "p"}, `"u" "p" <nil>`},
		{"db://u:p%40@h", nil, `"u" "p@" <nil>`},
		{"db://u@h", nil, `"u" "" <nil>`},
		{"db://u@h", map[string]any{"password": "p"}, `"u" "p" <nil>`},
		{"db://:p@h", map[string]any{"user": "u"}, `"u" "p" <nil>`},
		{"db://u@h", map[string]any{"user": "u"}, `"" "" invalid request: the user or password is set both in url and as an option; give it once`},
		{"db://u:p@h", map[string]any{"password": "hunter2"}, `"" "" invalid request: the user or password is set both in url and as an option; give it once`},
	} {
		urls, err := form.ParseURL(c.url)
		if err != nil {
			t.Fatal(err)
		}
		user, password, err := backend.Login(config(t, c.options), urls[0], "user", "password")
		if got := fmt.Sprintf("%q %q %v", user, password, err); got != c.want {
			t.Errorf("%s and %v: %s; want %s", c.url, c.options, got, c.want)
		}
	}
}

// TestLoginIsCurrent: a password from a file is read again.
func TestLoginIsCurrent(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	write("old")
	cfg := config(t, map[string]any{"user": "u", "password": "@" + file})
	urls, err := form.ParseURL("h")
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{"old", "new"} {
		write(want)
		if _, got, err := backend.Login(cfg, urls[0], "user", "password"); got != want || err != nil {
			t.Errorf("the password is %q, %v; want %q", got, err, want)
		}
	}
}

func FuzzParseURL(f *testing.F) {
	for _, s := range []string{"db://u:p@a,b/n", "a,,b", "db://[::1]:7,dbs://x@y", "://,@/"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		urls, err := form.ParseURL(text)
		if err == nil && len(urls) == 0 {
			t.Fatalf("ParseURL(%q) returned neither a URL nor an error", text)
		}
		if err != nil && !errors.Is(err, store.ErrInvalid) {
			t.Fatalf("ParseURL(%q): %v; want ErrInvalid", text, err)
		}

		for _, u := range urls {
			if u.Hostname() == "" || u.Port() == "" {
				t.Fatalf("ParseURL(%q) returned %v, want a host and a port", text, u)
			}
		}
	})
}
