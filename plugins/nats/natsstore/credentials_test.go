package natsstore

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestCredentials(t *testing.T) {
	byUser := ownServer(t, `jetstream: enabled, authorization: {user: u, password: right}`)
	byToken := ownServer(t, `jetstream: enabled, authorization: {token: right}`)
	url := strings.Replace(byUser.url, "nats://", "nats://u:right@", 1)
	for name, o := range map[string]map[string]any{
		"user":        {"url": byUser.url, "user": "u", "password": "right"},
		"user in url": {"url": url},
		"token":       {"url": byToken.url, "token": "right"},
	} {
		t.Run(name, func(t *testing.T) { open(t, o) })
	}

	for name, o := range map[string]map[string]any{
		"no user":        {"url": byUser.url},
		"wrong password": {"url": byUser.url, "user": "u", "password": "wrong"},
		"wrong token":    {"url": byToken.url, "token": "wrong"},
	} {
		t.Run(name, func(t *testing.T) { refusedWith(t, o, store.ErrNotApplied, "rejected the credentials") })
	}
}

// The seeds and public keys of two users, for the tests alone.
const (
	seed1, key1 = "SUAJYYV3VS6WC3I7PEA4SDYL2T4FDZN2CZS5VQTCU53JLBVVSYRPBA4VLE", "UDY3TIX6O4CYWTHJAWUUPZBUK57PESH65SGHVJVJ3DLR63QNXGVJGKDL"
	seed2, key2 = "SUAJOIRM6V4PPNIP6G4VOH5746YPI32PIMD6J2E7QIPZV3FVG7SITPNWPM", "UDPRUTPELVYJDHBPEWOTX3PINXW6Q327SSF4JZMPBBVCQEAHFKUEES6C"
)

// operatorConfig configures a server for the accounts of testdata/*.creds.
//
//go:embed testdata/operator.conf
var operatorConfig string

func TestNKey(t *testing.T) {
	file := filepath.Join(t.TempDir(), "user.nk")
	if err := os.WriteFile(file, []byte(seed1), 0o600); err != nil {
		t.Fatal(err)
	}

	s := ownServer(t, `jetstream: enabled, authorization: {users: [{nkey: `+key1+`}]}`)
	b := open(t, map[string]any{"url": s.url, "nkeySeedFile": file})
	mustClaim(t, b, claimOf("j", noon), store.VerdictWon)
	refusedWith(t, map[string]any{"url": s.url}, store.ErrNotApplied, "nkeySeedFile")
}

// TestCredsFile checks authentication with a JWT.
func TestCredsFile(t *testing.T) {
	url := ownServer(t, "jetstream: enabled\n"+operatorConfig).url
	b := open(t, map[string]any{"url": url, "credsFile": "testdata/small.creds"})
	mustClaim(t, b, claimOf("j", noon), store.VerdictWon)
	refusedWith(t, map[string]any{"url": url}, store.ErrNotApplied, "credsFile")
}

func TestDomain(t *testing.T) {
	s := ownServer(t, `jetstream: {domain: hub}`)
	b := open(t, map[string]any{"url": s.url, "domain": "hub"})
	mustClaim(t, b, claimOf("j", noon), store.VerdictWon)
	refusedWith(t, map[string]any{"url": s.url, "domain": "spoke"}, store.ErrNotApplied, "no JetStream server responds")
}

// TestPasswordIsChanged rotates the server's credentials, which closes existing connections. For
// each way to configure the secret, the backend must reconnect with the file's new content and lose
// no slot.
func TestPasswordIsChanged(t *testing.T) {
	for name, c := range map[string]struct {
		conf           string    // %s is the server's half of the secret
		server, client [2]string // each side's half, before and after the rotation
		options        func(s backendtest.Secret, url string) map[string]any
	}{
		"password": {
			conf:   `{user: u, password: %s}`,
			server: [2]string{"one", "two"},
			client: [2]string{"one", "two"},
			options: func(s backendtest.Secret, url string) map[string]any {
				return map[string]any{"url": url, "user": "u", "password": s.Option()}
			},
		},
		"token": {
			conf:   `{token: %s}`,
			server: [2]string{"one", "two"},
			client: [2]string{"one", "two"},
			options: func(s backendtest.Secret, url string) map[string]any {
				return map[string]any{"url": url, "token": s.Option()}
			},
		},
		"url": {
			conf:   `{user: u, password: %s}`,
			server: [2]string{"one", "two"},
			client: [2]string{"nats://u:one@", "nats://u:two@"},
			options: func(s backendtest.Secret, _ string) map[string]any {
				return map[string]any{"url": s.Option()}
			},
		},
		"nkeySeedFile": {
			conf:   `{users: [{nkey: %s}]}`,
			server: [2]string{key1, key2},
			client: [2]string{seed1, seed2},
			options: func(s backendtest.Secret, url string) map[string]any {
				return map[string]any{"url": url, "nkeySeedFile": pathOf(s)}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			conf := "jetstream: enabled, authorization: " + c.conf
			s := ownServer(t, fmt.Sprintf(conf, c.server[0]))
			client := func(i int) string {
				if name == "url" {
					return c.client[i] + s.addr
				}
				return c.client[i]
			}

			secret := backendtest.NewSecret(t, client(0))
			cfg, err := storekit.ReadConfig(Info().Options, c.options(secret, s.url))
			if err != nil {
				t.Fatal(err)
			}
			b := newClaims(testEnv(t))
			if err := b.Configure(t.Context(), cfg); err != nil {
				testerr.Fatal(t, err)
			}
			defer b.Close(t.Context())

			backendtest.NoSlotIsLost(t, b, func() {
				before := lossesOf(b)
				s.reload(t, fmt.Sprintf(conf, c.server[1]))
				await.Within(t, "the server ends the connection", 10*time.Second, func() bool { return lossesOf(b) > before })
				secret.Change(client(1))
			})
		})
	}
}
