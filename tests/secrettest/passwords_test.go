// Package secrettest checks that no bundled store reveals a password. It is a package of its own,
// because it disables name resolution for the whole process.
package secrettest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
	"github.com/anarchon-go/anarchon/plugins/mysql/mysqlstore"
	"github.com/anarchon-go/anarchon/plugins/nats/natsstore"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/plugins/rabbitmq/rabbitmqstore"
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestMain(m *testing.M) {
	// A driver may take the user's name, or a piece of the password, for a host.
	net.DefaultResolver = &net.Resolver{
		PreferGo: true,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.New("this test resolves no names")
		},
	}
	os.Exit(m.Run())
}

// seeds is the number of passwords that each form of the options is tried with.
const seeds = 100

// password consists of random words, none of which may appear in any output.
type password struct {
	text  string
	words []string
}

// randomPassword puts a word after each special character. No piece is therefore empty or an IP
// address, for which a driver would dial without the resolver.
func randomPassword(seed uint64) password {
	const letters = "ghijklmnopqrstuvwxyzGHIJKLMNOPQRSTUVWXYZ" // none is a hexadecimal digit
	starts := []string{"", "", "/", "73/", "@", "73,", "?", "#"}
	separators := strings.Split(`/ / / @ @ @ ? # : , & = + % %41 \ " ' ; ( ) [ ] $ é`, " ")

	r := rand.New(rand.NewPCG(seed, 0))
	var p password
	choices := starts
	for range 1 + r.IntN(4) {
		word := make([]byte, 6)
		for i := range word {
			word[i] = letters[r.IntN(len(letters))]
		}
		p.words = append(p.words, string(word))
		p.text += choices[r.IntN(len(choices))] + string(word)
		choices = separators
	}
	return p
}

func (p password) checkHidden(t *testing.T, output string) {
	t.Helper()
	for _, word := range p.words {
		if strings.Contains(strings.ToLower(output), strings.ToLower(word)) {
			t.Errorf("%q of the password %s appears in: %s", word, p.text, output)
			return
		}
	}
}

// closingServer returns the address of a loopback listener that closes every connection.
func closingServer(t *testing.T) string { return countingServer(t, new(atomic.Int32)) }

// countingServer is like closingServer, and counts each connection before closing it.
func countingServer(t *testing.T, connections *atomic.Int32) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })

	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			connections.Add(1)
			conn.Close()
		}
	}()
	return listener.Addr().String()
}

// failToOpen returns the error and the log of a start. options are name=value pairs, separated by
// spaces, in which HOST stands for addr and SECRET for secret.
func failToOpen(t *testing.T, backend storekit.Factory, options, addr, secret string) string {
	t.Helper()
	config := map[string]any{"namespace": "secrettest"}
	for option := range strings.FieldsSeq(options) {
		name, value, _ := strings.Cut(option, "=")
		config[name] = strings.NewReplacer("HOST", addr, "SECRET", secret).Replace(value)
	}

	var log testlog.Buffer
	logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	client, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: backend, Config: config, Logger: logger})
	if err == nil {
		client.Close()
		t.Fatalf("Open with %v succeeded without a store", config)
	}
	if strings.Contains(err.Error(), "Plugin.Namespace") {
		t.Fatalf("Open failed before the backend saw the secret: %v", err)
	}
	return fmt.Sprintln(err, &log)
}

func TestRandomPasswordsStayHidden(t *testing.T) {
	addr := closingServer(t)
	for options, backend := range map[string]storekit.Factory{
		"url=postgres://jobs-user:SECRET@HOST/jobs":                 postgresstore.New,
		"url=postgres://jobs-user:SECRET@HOST/jobs?sslmode=disable": postgresstore.New,
		"url=postgres://jobs-user:SECRET@HOST":                      postgresstore.New,
		"url=postgres://jobs-user@HOST/jobs password=SECRET":        postgresstore.New,

		"url=mysql://jobs-user:SECRET@HOST/jobs":          mysqlstore.New,
		"url=jobs-user:SECRET@tcp(HOST)/jobs":             mysqlstore.New,
		"url=mysql://jobs-user@HOST/jobs password=SECRET": mysqlstore.New,

		"url=redis://jobs-user:SECRET@HOST/0":   redisstore.New,
		"url=redis://:SECRET@HOST":              redisstore.New,
		"addrs=redis://jobs-user:SECRET@HOST/0": redisstore.New,
		"addrs=jobs-user:SECRET@HOST":           redisstore.New,
		"addrs=HOST password=SECRET":            redisstore.New,
		"addrs=HOST sentinelPassword=SECRET":    redisstore.New,

		"url=nats://jobs-user:SECRET@HOST":               natsstore.New,
		"url=ws://jobs-user:SECRET@HOST":                 natsstore.New,
		"url=nats://HOST user=jobs-user password=SECRET": natsstore.New,
		"url=nats://HOST token=SECRET":                   natsstore.New,

		"url=amqp://jobs-user:SECRET@HOST":          rabbitmqstore.New,
		"url=amqp://jobs-user:SECRET@HOST/jobs":     rabbitmqstore.New,
		"url=amqp://jobs-user@HOST password=SECRET": rabbitmqstore.New,
	} {
		t.Run(options, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(seeds) {
				p := randomPassword(seed)
				p.checkHidden(t, failToOpen(t, backend, options, addr, p.text))
				p.checkHidden(t, failToOpen(t, backend, options, addr, url.QueryEscape(p.text)))
			}
		})
	}
}

// The command "store setup" calls the backends without the plugin host.
func TestSetupHidesPasswords(t *testing.T) {
	addr := closingServer(t)
	for _, backend := range []struct {
		info  storekit.Info
		setup func(context.Context, storekit.Config, string) error
	}{
		{postgresstore.Info(), postgresstore.Setup},
		{mysqlstore.Info(), mysqlstore.Setup},
	} {
		for seed := range uint64(seeds) {
			p := randomPassword(seed)
			storeURL := fmt.Sprintf("%s://jobs-user:%s@%s/jobs", backend.info.Name, p.text, addr)
			cfg, err := storekit.ReadConfig(backend.info.Options, map[string]any{"url": storeURL})
			if err == nil {
				err = backend.setup(t.Context(), cfg, "")
			}
			if err == nil {
				t.Fatalf("Setup with %s succeeded without a store", storeURL)
			}
			p.checkHidden(t, err.Error())
		}
	}
}

// Each password begins with the port of a server, and the user's name is that server's host, so that
// a driver that split the password would connect to the server.
func TestSplitPasswordIsRefusedBeforeAnyConnection(t *testing.T) {
	for _, test := range []struct {
		backend storekit.Factory
		url     string
	}{
		{postgresstore.New, "postgres://HOST/SECRET@HOST/jobs"},
		{mysqlstore.New, "mysql://HOST/SECRET@HOST/jobs"},
		{mysqlstore.New, "HOST/SECRET@HOST/jobs"},
		{redisstore.New, "redis://HOST/SECRET@HOST"},
		{natsstore.New, "ws://HOST/SECRET@HOST"},
		{natsstore.New, "nats://HOST,SECRET,SECRET@HOST"},
		{natsstore.New, "HOST,SECRET,SECRET@HOST"},
		{rabbitmqstore.New, "amqp://HOST/SECRET@HOST"},
		{rabbitmqstore.New, "HOST/SECRET@HOST"},
	} {
		var connections atomic.Int32
		addr := countingServer(t, &connections)
		p := password{text: "Zq7xKw", words: []string{"Zq7xKw"}}

		output := failToOpen(t, test.backend, "url="+test.url, addr, p.text)
		p.checkHidden(t, output)
		if !strings.Contains(output, storeurl.ErrSplitPassword.Error()) {
			t.Errorf("%s: got %s, want the refusal", test.url, output)
		}
		if n := connections.Load(); n > 0 {
			t.Errorf("%s: the server got %d connections, want none", test.url, n)
		}
	}
}

func TestEscapedPasswordReachesItsServer(t *testing.T) {
	for scheme, backend := range map[string]storekit.Factory{
		"postgres": postgresstore.New, "mysql": mysqlstore.New, "redis": redisstore.New, "ws": natsstore.New, "amqp": rabbitmqstore.New,
	} {
		var connections atomic.Int32
		addr := countingServer(t, &connections)
		output := failToOpen(t, backend, "url="+scheme+"://app:SECRET@HOST/0", addr, url.QueryEscape("12/a,b@c,d?e#f%"))
		if connections.Load() == 0 {
			t.Errorf("%s: the server got no connection: %s", scheme, output)
		}
	}
}

func TestRotationToASplitPasswordIsIgnored(t *testing.T) {
	const valid = "postgres://app:old@db/jobs"
	file := filepath.Join(t.TempDir(), "url")
	if err := os.WriteFile(file, []byte(valid), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := storekit.ReadConfig(postgresstore.Info().Options, map[string]any{"url": "@" + file})
	if err != nil {
		t.Fatal(err)
	}

	if err := os.WriteFile(file, []byte("postgres://app:12/new@db/jobs"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := cfg.Current("url"); got != valid {
		t.Errorf("the url is %s, want %s", got, valid)
	}
}

// A plugin validates its options with the same function as ParseConfig, also for a host that does not.
func TestSplitPasswordIsRefusedInAnySecretOption(t *testing.T) {
	for _, kind := range []storekit.OptionType{storekit.TypeString, storekit.TypeStrings} {
		schema := []storekit.Option{{Name: "dsn", Type: kind, Secret: true}}
		_, err := storekit.ParseConfig(schema, []byte(`{"dsn": "db://app:12/secret@db"}`))
		if !errors.Is(err, storeurl.ErrSplitPassword) {
			t.Errorf("%v: got %v, want the refusal", kind, err)
		}
	}
}

func TestMissingPasswordFileIsNamed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "not-mounted", "password")
	output := failToOpen(t, redisstore.New, "addrs=HOST password=SECRET", closingServer(t), "@"+path)
	if !strings.Contains(output, path) {
		t.Errorf("got %s, want the path %s", output, path)
	}
}
