package storekit

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
	"github.com/anarchon-go/anarchon/storekit/internal/pluginlog"
)

func TestSecretsAreRedacted(t *testing.T) { inBothForms(t, testSecretsAreRedacted) }

func testSecretsAreRedacted(t *testing.T, plugin func(config map[string]any) Plugin) {
	const secret = `hunter2"<&>ü`
	log := new(testlog.Buffer)
	p := plugin(map[string]any{"password": secret})
	p.Logger = log.Logger()
	c := open(t, p)

	_, err := c.Claim(t.Context(), claim("error:no"))
	if err == nil || !strings.Contains(err.Error(), "the store said no and [secret]") {
		t.Errorf("claim: %v", err)
	}
	if !store.IsUnknown(err) {
		t.Errorf("%v; an error without a class is unknown", err)
	}

	c.Close()
	if !strings.Contains(log.String(), "password=[secret]") {
		t.Errorf("the log does not contain the redacted line:\n%s", log)
	}

	p = plugin(map[string]any{"password": secret, "do": "refuse"})
	p.Logger = log.Logger()
	_, refused := Open(t.Context(), p)
	if refused == nil || !strings.Contains(refused.Error(), "cannot log in with") {
		t.Errorf("Open: %v", refused)
	}

	for _, text := range []string{err.Error(), refused.Error(), log.String()} {
		if strings.Contains(text, "hunter2") {
			t.Errorf("the secret is in %s", text)
		}
	}
	if !errors.Is(refused, store.ErrNotApplied) {
		t.Errorf("%v; want ErrNotApplied", refused)
	}
}

// describingBackend returns a fixed description.
type describingBackend struct {
	Backend
	description store.Description
}

func (b describingBackend) Describe(context.Context) (store.Description, error) {
	return b.description, nil
}

func TestDescriptionIsRedacted(t *testing.T) {
	describe := func(password string) store.Description {
		url := "db://app:" + password + "@host"
		return store.Description{
			Kind:     store.KindClaimOnly,
			Clock:    store.ClockStore,
			Product:  "server at " + url,
			Warnings: []string{url + " has no TLS"},
			Settings: []store.Setting{
				{Name: "url", Value: url},
				{Name: "dsn", Value: "host=a password=" + password},
				{Name: "namespace", Value: "billing"}, // a name stays, although it equals the password
			},
		}
	}
	factory := func(env Env) Backend { return describingBackend{newFake(env), describe("billing")} }
	c := open(t, inProcessPlugin(t, factory, map[string]any{"password": "billing"}))

	got, err := c.Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if want := describe("[secret]"); !reflect.DeepEqual(got, want) {
		t.Errorf("Describe = %+v, want %+v", got, want)
	}
}

// "[secret]" in place of a known word would reveal the password, and spoil the remedy.
func TestWarningKeepsPasswordOnlyAsOrdinaryWord(t *testing.T) {
	for _, c := range []struct{ password, warning, want string }{
		{"postgres", "run: anarchon store setup postgres", "run: anarchon store setup postgres"},
		{"anarchon", "set schema=anarchon", "set schema=anarchon"},
		{"jobs", "this user cannot run jobs", "this user cannot run jobs"},
		{"redis", "redis://app:redis@host has no TLS", "redis://app:[secret]@host has no TLS"},
		{"guest", "user=guest password=guest is weak", "user=guest password=[secret] is weak"},
		{"hunter2", "hunter2 is weak", "[secret] is weak"},
		{"correcthorsebattery", "correcthorsebattery is weak", "[secret] is weak"},
	} {
		description := store.Description{Kind: store.KindClaimOnly, Clock: store.ClockStore, Warnings: []string{c.warning}}
		factory := func(env Env) Backend { return describingBackend{newFake(env), description} }
		client := open(t, inProcessPlugin(t, factory, map[string]any{"password": c.password}))

		got, err := client.Describe(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got.Warnings[0] != c.want {
			t.Errorf("password %q: warning = %q, want %q", c.password, got.Warnings[0], c.want)
		}
	}
}

func TestRemoveRedactsPanicAndOutput(t *testing.T) {
	inProcess := func(env Env) Backend { return removingBackend{newFake(env).(*fake)} }
	config := func(namespace string) map[string]any {
		return map[string]any{"namespace": namespace, "password": "sesame-open"}
	}

	for name, p := range map[string]Plugin{
		"output":           testPlugin(t, "forgetful", config("print")),
		"panic":            testPlugin(t, "forgetful", config("panic")),
		"panic in process": inProcessPlugin(t, inProcess, config("panic")),
	} {
		err := Remove(t.Context(), p)
		if want := "logging in with [secret]"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v; want an error with %q", name, err, want)
		}
	}
}

func TestScrubber(t *testing.T) {
	schema := []Option{
		{Name: "dsn", Type: TypeString, Secret: true},
		{Name: "keys", Type: TypeStrings, Secret: true},
		{Name: "user", Type: TypeString},
		{Name: "pin", Type: TypeInt, Secret: true},
	}
	for _, c := range []struct{ config, text, want string }{
		{`{"dsn":"postgres://bob:pa%40ss/w@db/x"}`, "dial postgres://bob:pa%40ss/w@db/x: no", "dial [secret]: no"},
		{`{"dsn":"a\"b<c"}`, `said "a\"b<c", {"a":"a\"b\u003cc"}`, `said "[secret]", {"a":"[secret]"}`},
		{`{"dsn":"postgres://bob:pa%40ssw@db/x"}`, `password "pa@ssw" is wrong`, `password "[secret]" is wrong`},
		{`{"dsn":"host=db password='it is long' user=bob"}`, "tried it is long as bob", "tried [secret] as bob"},
		{`{"dsn":"host=db password=short1 user=bob"}`, "short1, short2", "[secret], short2"},
		{`{"keys":["alpha","beta"]}`, "alpha beta gamma", "[secret] [secret] gamma"},
		{`{"keys":"alpha, beta"}`, "alpha beta gamma", "[secret] [secret] gamma"},
		{`{"user":"visible"}`, "visible", "visible"},
		{`{"dsn":"abc"}`, "abc", "abc"}, // too short to redact
		{`{"dsn":""}`, "nothing", "nothing"},
		{`{"dsn":7777}`, "7777", "[secret]"}, // rejected by validation, but still redacted
		{`not json`, "x", "x"},
	} {
		var s pluginlog.Scrubber
		addSecrets(&s, schema, settings{values: json.RawMessage(c.config)})
		if got := s.Scrub(c.text); got != c.want {
			t.Errorf("config %s: %q became %q; want %q", c.config, c.text, got, c.want)
		}
	}
}
