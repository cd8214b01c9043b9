package storekit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// removingBackend removes the namespace "own", and fails for any other. The test binary serves it in
// the role "forgetful"; see actAs.
type removingBackend struct{ *fake }

func (f removingBackend) Info() Info {
	info := f.fake.Info()
	info.Options = append(info.Options, Option{Name: "namespace", Type: TypeString, Default: "default", Help: "A namespace."})
	return info
}

func (removingBackend) Remove(_ context.Context, cfg Config) error {
	switch login := "logging in with " + cfg.String("password"); cfg.String("namespace") {
	case "print":
		fmt.Fprintln(os.Stderr, login)
	case "panic":
		panic(login)
	case "denied":
		return errors.New("denied; run:\n\tmydb drop denied")
	}

	if got := cfg.String("namespace"); got != "own" {
		return errors.New("left is " + got + ", for " + cfg.String("password"))
	}
	return nil
}

func (removingBackend) Close(context.Context) error { return nil }

func TestRemove(t *testing.T) {
	own := map[string]any{"namespace": "own"}
	other := map[string]any{"namespace": "other", "password": "sesame-open"}
	for _, c := range []struct {
		as     string
		config map[string]any
		sum    string
		want   string
	}{
		{"forgetful", own, "", ""},
		{"forgetful", other, "", "left is other, for [secret]"},
		{"forgetful", map[string]any{"namespace": "denied"}, "", "\n\tmydb drop denied\n"}, // the exit status is no part of the command
		{"forgetful", nil, "", "names no namespace"},                                       // a service may be using the default namespace
		{"forgetful", own, strings.Repeat("0", 64), "it was not started"},
		{"plugin", own, "", "the plugin can't remove a namespace"},
		{"goes deaf", own, "", "the plugin can't remove a namespace"}, // like a plugin that was built before Remove existed
		{"embeds", own, "", "the plugin can't remove a namespace"},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		err := Remove(ctx, Plugin{Path: selfPath(t), SHA256: c.sum, Config: c.config, Env: []string{envActAs + "=" + c.as}})
		cancel()
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s, %v: %v; want %q", c.as, c.config, err, c.want)
		}
	}
}

// A backend's error ends with the remedy, which can be several SQL statements long.
func TestRemoveReturnsLongErrorWhole(t *testing.T) {
	namespace := strings.Repeat("n", 2000) // the backend's error quotes it
	config := map[string]any{"namespace": namespace, "password": "sesame-open"}

	err := Remove(t.Context(), Plugin{Path: selfPath(t), Config: config, Env: []string{envActAs + "=forgetful"}})

	want := "left is " + namespace + ", for [secret]"
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Remove = %v, want an error that contains %q", err, want)
	}
}

// Remove returns at its deadline even if an in-process backend ignores the context.
func TestRemoveInProcessIsBounded(t *testing.T) {
	release := make(chan struct{})
	defer close(release)
	hangs := func(env Env) Backend { return blockingRemover{removingBackend{newFake(env).(*fake)}, release} }
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := Remove(ctx, Plugin{InProcess: hangs, Config: map[string]any{"namespace": "own"}}); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}

type blockingRemover struct {
	removingBackend
	release chan struct{}
}

func (l blockingRemover) Remove(context.Context, Config) error { <-l.release; return nil }
