//go:build linux || darwin

package main

import (
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/storeflags"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/internal/testkit/bundled"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// openFailure is a reason why a store cannot be opened.
type openFailure string

const (
	storeMissing     openFailure = "missing store"
	storeUnavailable openFailure = "unavailable store"
	loginRefused     openFailure = "wrong login"
)

// An unreachable server, a wrong login and a missing store are never confused.
func TestOpenFailuresAreDistinct(t *testing.T) {
	stores := []string{"sqlite", "postgres", "mysql", "redis", "nats", "rabbitmq"}
	bundled.WantAll(t, "../..", "TestOpenFailuresAreDistinct", stores)

	if testing.Short() {
		t.Skip("starts servers")
	}
	tier.Nightly(t, "starts a server for each backend")
	t.Parallel()
	servers := newServerPool(t)

	for _, name := range stores {
		t.Run(name, func(t *testing.T) {
			s := servers.newSite(t, name, "unused")
			switch name {
			case "sqlite": // it has neither a server nor a login
				s.set("path=" + filepath.Join(s.dir, "unused.db"))
				s.wantOpenFailure(storeMissing)
				return
			case "postgres":
				s.set("schema=unused")
			case "mysql":
				s.set("table=unused")
			}
			s.wantOpenFailure(storeMissing)

			s.editURL(func(u *url.URL) { u.User = url.UserPassword("nobody", "mistyped") })
			if name != "nats" { // its shared server accepts any login; see TestNATSWithoutJetStream
				s.wantOpenFailure(loginRefused)
			}

			s.editURL(func(u *url.URL) { u.Host = port.RefusingAddr(t) })
			s.wantOpenFailure(storeUnavailable)
		})
	}
}

func (s *site) editURL(edit func(*url.URL)) {
	u, err := url.Parse(s.plugin.Value("url"))
	s.must(err)

	edit(u)
	s.set("url=" + u.String())
}

// wantOpenFailure checks that the plugin's error and the commands report want, and no other cause.
func (s *site) wantOpenFailure(want openFailure) {
	t := s.t
	t.Helper()
	isMissing := want == storeMissing

	_, err := s.plugin.With("namespace", s.namespace).With("create", "false").Describe(t.Context())
	if err == nil {
		t.Fatalf("%s: the store was opened", want)
	}
	if got := errors.Is(err, store.ErrUnavailable); got != (want == storeUnavailable) {
		testerr.Fatal(t, fmt.Errorf("%s: matches ErrUnavailable = %t: %w", want, got, err))
	}
	if got := strings.Contains(err.Error(), inspection.MissingStore); got != isMissing {
		t.Errorf("%s: contains %q = %t: %v", want, inspection.MissingStore, got, err)
	}

	out, _ := s.command("pause", "tick", "-why", "test").CombinedOutput() // it fails for every cause
	if got := strings.Contains(string(out), storeflags.HintMissing); got != isMissing {
		t.Errorf("%s: pause calls the store missing = %t:\n%s", want, got, out)
	}

	if !isMissing {
		s.run(cli.ExitNoResult, "doctor")
		s.run(cli.ExitNoResult, "certify")
	}
}

func TestNATSWithoutJetStream(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a server")
	}
	tier.Nightly(t, "starts a further server")
	t.Parallel()

	s := newServerPool(t).newSite(t, "nats", "unused")
	server := containertest.Start(t, containers.Spec{
		Image: s.image, Command: []string{"--user", "app", "--pass", "hunter2"}, Port: 4222, Ready: "Server is ready",
	})

	for _, strategy := range []string{"claims", "lease"} {
		s.set("strategy=" + strategy)
		s.set("url=nats://app:hunter2@" + server.Addr())
		s.wantOpenFailure(storeUnavailable)

		s.set("url=nats://app:mistyped@" + server.Addr())
		s.wantOpenFailure(loginRefused)
	}
}
