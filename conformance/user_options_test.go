package conformance

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/subject"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

// userSecret is the password of every store in this file. A URL would have to escape it.
const userSecret = "s3cret/@#%"

// userStore is a store that the suite did not start.
type userStore struct {
	options  map[string]any // the plugin's options
	contents func() string  // lists the application's data, and whatever the suite left behind
	copies   int            // how many further copies of a run the store makes in the background
}

// The suite passes on a user's own store, whichever options open it, and leaves the store as it was.
func TestUserStoreIsLeftAsItWas(t *testing.T) {
	kitTest(t)
	tier.Nightly(t, "runs the suite on every bundled store")
	if testing.Short() {
		t.Skip("starts servers")
	}

	// These checks use every command of the tamper program, fresh stores and further namespaces.
	checks := []string{"format/newer", "format/unknown-kept", "format/damaged", "format/set-up-at-once", "names/namespaces"}
	const selection = "TestConformance/" + dataChecks

	for _, tc := range []struct {
		plugin, variant string
		start           func(*testing.T) userStore
	}{
		{"rabbitmq", "default", startUserRabbitMQ},
		{"mysql", "default", startUserMariaDB},
		{"postgres", "default", startUserPostgres},
		{"redis", "default", startUserRedis},
		{"nats", "default", func(t *testing.T) userStore { return startUserNATS(t, "claims") }},
		{"nats", "lease", func(t *testing.T) userStore { return startUserNATS(t, "lease") }},
		{"sqlite", "default", createUserSQLite},
	} {
		t.Run(tc.plugin+"-"+tc.variant, func(t *testing.T) {
			t.Parallel()
			s := tc.start(t)
			claimAsService(t, tc.plugin, s.options)

			var before string
			await.Until(t, "the application's data in the listing", func() bool {
				before = s.contents()
				return strings.Count(before, "invoices") > s.copies
			})

			args := []string{"-plugin", "plugins/" + tc.plugin, "-variant", tc.variant, "-test.v", "-test.run", selection}
			for _, name := range slices.Sorted(maps.Keys(s.options)) {
				args = append(args, "-config", fmt.Sprintf("%s=%v", name, s.options[name]))
			}
			out, exit := execSuite(t, args...)
			if exit != 0 {
				t.Fatalf("exit status %d, want 0\n%s", exit, out)
			}
			for _, check := range checks {
				wantOutput(t, out, "pass     "+check)
			}

			// NATS and RabbitMQ delete the files of a stream in the background.
			after := s.contents()
			for deadline := time.Now().Add(10 * time.Second); after != before && time.Now().Before(deadline); {
				time.Sleep(100 * time.Millisecond)
				after = s.contents()
			}
			if after != before {
				t.Errorf("the store's contents changed; before the suite:\n%s\nafter the suite:\n%s", before, after)
			}
		})
	}
}

// claimAsService stores a run of the job "invoices", as a service with the same options would.
func claimAsService(t *testing.T, plugin string, options map[string]any) {
	t.Helper()
	binary, err := subject.Build(t.Context(), filepath.Join("..", "plugins", plugin), t.TempDir())
	if err != nil {
		testerr.Fatal(t, err)
	}
	client, err := storekit.Open(t.Context(), storekit.Plugin{Path: binary, Namespace: "default", Config: options})
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer client.Close()

	answer, err := client.Claim(t.Context(), store.ClaimRequest{
		Job:         "invoices",
		Slot:        time.Now().Unix() * 1000,
		ID:          store.NewClaimID(),
		Instance:    "service",
		Reason:      store.ReasonScheduled,
		Lease:       time.Hour,
		MaxEarly:    time.Minute,
		MaxLate:     time.Minute,
		Overlap:     store.OverlapSkip,
		MaxAttempts: 1,
		HistorySize: 1,
	})
	if err != nil {
		testerr.Fatal(t, err)
	}
	if answer.Verdict != store.VerdictWon {
		t.Fatalf("the service's claim has the verdict %v, want %v", answer.Verdict, store.VerdictWon)
	}
}

// startUserRedis requires TLS and an ACL user, and uses database 3.
func startUserRedis(t *testing.T) userStore {
	cert, key := loopbackCertificate(t)
	spec := containertest.Redis("--appendonly", "yes", "--port", "6380", "--tls-port", "6379",
		"--tls-cert-file", "/cert.pem", "--tls-key-file", "/key.pem", "--tls-auth-clients", "no",
		"--requirepass", "admin", "--user", "jobs", "on", ">"+userSecret, "~anarchon:*", "+@all")
	spec.Files = map[string]string{"/cert.pem": cert, "/key.pem": key}
	c := containertest.Start(t, spec)

	const cli = "redis-cli -p 6380 -a admin --no-auth-warning -n 3 "
	shellIn(t, c, cli+"set customer 42")
	return userStore{
		options: map[string]any{
			"url": "rediss://" + c.Addr(), "caFile": tempFile(t, cert), "db": 3,
			"username": "jobs", "password": "@" + tempFile(t, userSecret),
		},
		contents: func() string {
			return shellIn(t, c, cli+"info keyspace | cut -d, -f1; for key in $("+cli+"keys '*' | sort); do echo $key; "+cli+"dump $key | cksum; done")
		},
	}
}

// startUserNATS requires TLS before the greeting, and a user who may subscribe only to one prefix.
func startUserNATS(t *testing.T, strategy string) userStore {
	cert, key := loopbackCertificate(t)
	spec := containertest.NATS("-c", "/nats.conf")
	spec.Files = map[string]string{"/cert.pem": cert, "/key.pem": key, "/nats.conf": `
		jetstream {store_dir: /data, domain: hub}
		tls {cert_file: /cert.pem, key_file: /key.pem, handshake_first: true}
		authorization {users [{user: jobs, password: "` + userSecret + `", permissions {subscribe: "replies.>"}}]}
	`}
	c := containertest.Start(t, spec)

	copies := 0
	if strategy == "claims" {
		copies = 1 // in the history stream
	}
	return userStore{
		copies: copies,
		options: map[string]any{
			"url": "nats://" + c.Addr(), "tlsFirst": true, "caFile": tempFile(t, cert),
			"user": "jobs", "password": "@" + tempFile(t, userSecret),
			"domain": "hub", "inboxPrefix": "replies", "streamPrefix": "cron", "subjectPrefix": "shop.cron", "strategy": strategy,
		},
		contents: func() string {
			return shellIn(t, c, "cd /data/jetstream/*/streams; cksum */meta.inf; grep -aoH invoices */msgs/*.blk | sort -u")
		},
	}
}

// startUserRabbitMQ has a user and a virtual host of its own, and no user guest.
func startUserRabbitMQ(t *testing.T) userStore {
	spec := containertest.RabbitMQ()
	spec.Env = map[string]string{"RABBITMQ_DEFAULT_USER": "jobs", "RABBITMQ_DEFAULT_PASS": userSecret, "RABBITMQ_DEFAULT_VHOST": "shop"}
	c := containertest.Start(t, spec)

	return userStore{
		options: map[string]any{
			"url": "amqp://" + c.Addr(), "vhost": "shop",
			"username": "jobs", "password": "@" + tempFile(t, userSecret),
		},
		// List each stream's directory, and whether it holds the service's run. The messages are not
		// compared, because every start of the plugin appends one.
		contents: func() string {
			return shellIn(t, c, `cd /var/lib/rabbitmq/mnesia/*/stream; ls; grep -aoh '"job":"invoices"' */*.segment || true`)
		},
	}
}

// startUserPostgres shares the schema public with the application.
func startUserPostgres(t *testing.T) userStore {
	c := containertest.Start(t, containertest.Postgres(userSecret, "-c", "max_connections=300"))
	shellIn(t, c, "psql -U postgres -c 'CREATE TABLE invoices AS SELECT 42 AS total'")

	return userStore{
		options: map[string]any{
			// The driver alone would send gssencmode to the server, which rejects it.
			"url":      "postgres://postgres@" + c.Addr() + "/postgres?gssencmode=disable",
			"password": "@" + tempFile(t, userSecret), "schema": "public",
		},
		// Omit the positions of sequences, and the random key of the dump.
		contents: func() string { return shellIn(t, c, `pg_dump -U postgres | grep -Ev 'setval|^.(un)?restrict'`) },
	}
}

// startUserMariaDB shares a database with the application.
func startUserMariaDB(t *testing.T) userStore {
	c := containertest.Start(t, containertest.MariaDB(userSecret, "--max-connections=300"))
	const login = " -uroot '-p" + userSecret + "' jobs "
	shellIn(t, c, "mariadb"+login+"-e 'CREATE TABLE invoices AS SELECT 42 AS total'")

	return userStore{
		options:  map[string]any{"url": "mysql://root@" + c.Addr() + "/jobs", "password": "@" + tempFile(t, userSecret)},
		contents: func() string { return shellIn(t, c, "mariadb-dump"+login+"--compact") },
	}
}

// createUserSQLite has a path that a URI must escape. The path is in a file, because SQLite has no
// secret.
func createUserSQLite(t *testing.T) userStore {
	dir := t.TempDir()
	path := filepath.Join(dir, "shop #1 100%25.db")

	return userStore{
		options: map[string]any{"path": "@" + tempFile(t, path)},
		contents: func() string {
			// Read the file with the tamper program, so that this package need not link SQLite.
			dump := exec.CommandContext(t.Context(), "go", "run", "../plugins/sqlite/tamper", "dump")
			dump.Stdin = strings.NewReader(fmt.Sprintf(`{"path": %q}`, path))
			rows, err := dump.CombinedOutput()
			if err != nil {
				t.Fatalf("dump: %v\n%s", err, rows)
			}

			files, err := os.ReadDir(dir)
			if err != nil {
				t.Fatal(err)
			}
			rowsAsText := strings.ReplaceAll(string(rows), fmt.Sprintf("%X", "invoices"), "invoices")
			return fmt.Sprintln(files) + rowsAsText
		},
	}
}

// shellIn runs a shell command in the container, and returns its output.
func shellIn(t *testing.T, c *containers.Container, command string) string {
	t.Helper()
	out, err := c.Exec(t.Context(), "sh", "-ec", command)
	if err != nil {
		testerr.Fatal(t, err)
	}
	return out
}

// tempFile returns the path of a new file with the given text.
func tempFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// loopbackCertificate returns a self-signed certificate for 127.0.0.1 and its key, as PEM.
func loopbackCertificate(t *testing.T) (cert, key string) {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()

	private, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
}
