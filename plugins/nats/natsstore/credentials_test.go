package natsstore

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestCredentials(t *testing.T) {
	byUser := serverWithConfig(t, `jetstream: enabled, authorization: {user: u, password: right}`)
	byToken := serverWithConfig(t, `jetstream: enabled, authorization: {token: right}`)
	url := strings.Replace(byUser.ClientURL(), "nats://", "nats://u:right@", 1)
	for name, o := range map[string]map[string]any{
		"user":        {"url": byUser.ClientURL(), "user": "u", "password": "right"},
		"user in url": {"url": url},
		"token":       {"url": byToken.ClientURL(), "token": "right"},
	} {
		t.Run(name, func(t *testing.T) { open(t, o) })
	}

	for name, o := range map[string]map[string]any{
		"no user":        {"url": byUser.ClientURL()},
		"wrong password": {"url": byUser.ClientURL(), "user": "u", "password": "wrong"},
		"wrong token":    {"url": byToken.ClientURL(), "token": "wrong"},
	} {
		t.Run(name, func(t *testing.T) { refusedWith(t, o, store.ErrNotApplied, "rejected the credentials") })
	}
}

func TestNKey(t *testing.T) {
	user, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	seed, err1 := user.Seed()
	public, err2 := user.PublicKey()
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}

	file := filepath.Join(t.TempDir(), "user.nk")
	if err := os.WriteFile(file, seed, 0o600); err != nil {
		t.Fatal(err)
	}

	s := serverWithConfig(t, `jetstream: enabled, authorization: {users: [{nkey: `+public+`}]}`)
	b := open(t, map[string]any{"url": s.ClientURL(), "nkeySeedFile": file})
	mustClaim(t, b, claimOf("j", noon), store.VerdictWon)
	refusedWith(t, map[string]any{"url": s.ClientURL()}, store.ErrNotApplied, "nkeySeedFile")
}

// TestCredsFile checks authentication with a JWT.
func TestCredsFile(t *testing.T) {
	url, file := serverWithJWT(t, func(l *jwt.OperatorLimits) {
		l.JetStreamLimits = jwt.JetStreamLimits{DiskStorage: -1, MemoryStorage: -1, Streams: -1, Consumer: -1}
	})

	b := open(t, map[string]any{"url": url, "credsFile": file})
	mustClaim(t, b, claimOf("j", noon), store.VerdictWon)
	refusedWith(t, map[string]any{"url": url}, store.ErrNotApplied, "credsFile")
}

// serverWithJWT starts a server with one decentralised account, and writes the credentials of a user.
func serverWithJWT(t *testing.T, setLimits func(*jwt.OperatorLimits)) (url, credsFile string) {
	pair := func(create func() (nkeys.KeyPair, error)) (nkeys.KeyPair, string) {
		k, err := create()
		if err != nil {
			t.Fatal(err)
		}
		public, err := k.PublicKey()
		if err != nil {
			t.Fatal(err)
		}
		return k, public
	}
	signed := func(c interface {
		Encode(nkeys.KeyPair) (string, error)
	}, by nkeys.KeyPair) string {
		s, err := c.Encode(by)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}

	operator, operatorID := pair(nkeys.CreateOperator)
	_, systemID := pair(nkeys.CreateAccount)
	account, accountID := pair(nkeys.CreateAccount)
	user, userID := pair(nkeys.CreateUser)

	claims := jwt.NewAccountClaims(accountID)
	setLimits(&claims.Limits)
	operatorClaims := jwt.NewOperatorClaims(operatorID)
	operatorClaims.SystemAccount = systemID
	s := serverWithConfig(t, fmt.Sprintf(`
		jetstream: enabled
		operator: %s
		system_account: %s
		resolver: MEMORY
		resolver_preload: {%s: %s, %s: %s}`,
		signed(operatorClaims, operator), systemID,
		systemID, signed(jwt.NewAccountClaims(systemID), operator), accountID, signed(claims, operator)))

	seed, err := user.Seed()
	if err != nil {
		t.Fatal(err)
	}
	creds, err := jwt.FormatUserConfig(signed(jwt.NewUserClaims(userID), account), seed)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "user.creds")
	if err := os.WriteFile(file, creds, 0o600); err != nil {
		t.Fatal(err)
	}
	return s.ClientURL(), file
}

func TestDomain(t *testing.T) {
	s := serverWithConfig(t, `jetstream: {domain: hub}`)
	b := open(t, map[string]any{"url": s.ClientURL(), "domain": "hub"})
	mustClaim(t, b, claimOf("j", noon), store.VerdictWon)
	refusedWith(t, map[string]any{"url": s.ClientURL(), "domain": "spoke"}, store.ErrNotApplied, "no JetStream server responds")
}

// TestPasswordIsChanged rotates the server's credentials, which closes existing connections. For
// each way to configure the secret, the backend must reconnect with the file's new content and lose
// no slot.
func TestPasswordIsChanged(t *testing.T) {
	user := func(t *testing.T) (first, second string) {
		k, err := nkeys.CreateUser()
		if err != nil {
			t.Fatal(err)
		}
		seed, err1 := k.Seed()
		public, err2 := k.PublicKey()
		if err1 != nil || err2 != nil {
			t.Fatal(err1, err2)
		}
		return string(seed), public
	}

	seed1, key1 := user(t)
	seed2, key2 := user(t)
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
				return map[string]any{"url": url, "nkeySeedFile": strings.TrimPrefix(s.Option(), "@")}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			conf := "jetstream: {store_dir: '" + t.TempDir() + "'}\nauthorization: " + c.conf
			file := filepath.Join(t.TempDir(), "nats.conf")
			s := serverWithConfigFile(t, file, fmt.Sprintf(conf, c.server[0]))
			address := strings.TrimPrefix(s.ClientURL(), "nats://")
			client := func(i int) string {
				if name == "url" {
					return c.client[i] + address
				}
				return c.client[i]
			}

			secret := backendtest.NewSecret(t, client(0))
			cfg, err := storekit.ReadConfig(Info().Options, c.options(secret, s.ClientURL()))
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
				reconfigure(t, s, file, fmt.Sprintf(conf, c.server[1]))
				await.Within(t, "the server ends the connection", 10*time.Second, func() bool { return lossesOf(b) > before })
				secret.Change(client(1))
			})
		})
	}
}

// reconfigure changes a server's configuration while it runs.
func reconfigure(t *testing.T, s *server.Server, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	o, err := server.ProcessConfigFile(file)
	if err != nil {
		t.Fatal(err)
	}

	_, port, _ := strings.Cut(strings.TrimPrefix(s.ClientURL(), "nats://"), ":")
	o.Host = "127.0.0.1"
	o.NoLog = true
	o.NoSigs = true
	if _, err := fmt.Sscan(port, &o.Port); err != nil {
		t.Fatal(err)
	}
	if err := s.ReloadOptions(o); err != nil {
		t.Fatal(err)
	}
}
