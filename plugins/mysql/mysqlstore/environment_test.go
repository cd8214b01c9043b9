package mysqlstore

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// TestRotatedPassword changes the password while a job runs. It covers both a password file and a
// url file. The new password has the quote and the backslash that testPassword lacks.
func TestRotatedPassword(t *testing.T) {
	o := freshOptions(t)
	url, table := o["url"].(string), o["table"].(string)
	a := newAdmin(t, url)

	for option, fileContent := range map[string]func(user, password string) string{
		"password": func(_, password string) string { return password },
		"url":      func(user, password string) string { return urlForUser(t, url, user, password) },
	} {
		t.Run(option, func(t *testing.T) {
			user := "r" + option + table
			a.exec("CREATE USER " + user + " IDENTIFIED BY 'old'")
			defer a.exec("DROP USER " + user)
			a.exec("GRANT ALL ON " + table + " TO " + user)

			file := backendtest.NewSecret(t, fileContent(user, "old"))
			options := with(o, option, file.Option())
			if option == "password" {
				options["url"] = urlForUser(t, url, "", "")
				options["username"] = user
			}

			backendtest.NoSlotIsLost(t, backendtest.OpenPlugin(t, "mysql", options), func() {
				a.exec("ALTER USER " + user + ` IDENTIFIED BY 'it''s new\\'`)
				file.Change(fileContent(user, `it's new\`))
				a.killConnections(user)
			})
		})
	}
}

// The sessions of a dropped user stay open, and lose their privileges.
func TestRotatedUser(t *testing.T) {
	t.Parallel()
	o := freshOptions(t)
	url, table := o["url"].(string), o["table"].(string)
	a := newAdmin(t, url)
	newUser := func(user string) string {
		a.exec("CREATE USER " + user + " IDENTIFIED BY 'secret'")
		a.exec("GRANT ALL ON " + table + " TO " + user)
		return urlForUser(t, url, user, "secret")
	}
	defer a.exec("DROP USER IF EXISTS old" + table + ", new" + table)

	file := backendtest.NewSecret(t, newUser("old"+table))
	backendtest.NoSlotIsLost(t, backendtest.OpenPlugin(t, "mysql", with(o, "url", file.Option())), func() {
		file.Change(newUser("new" + table))
		a.exec("DROP USER old" + table)
	})
}

// killConnections kills all connections of a user.
func (a *admin) killConnections(user string) {
	a.t.Helper()
	rows, err := a.db.QueryContext(context.Background(), "SELECT ID FROM information_schema.PROCESSLIST WHERE USER = '"+user+"'")
	if err != nil {
		testerr.Fatal(a.t, err)
	}
	defer rows.Close()

	for rows.Next() {
		var id int64
		if err := rows.Scan(&id); err != nil {
			testerr.Fatal(a.t, err)
		}
		_, _ = a.db.ExecContext(context.Background(), fmt.Sprint("KILL ", id)) // it may have ended
	}
}

// TestTLS checks that a server is accepted only if its certificate can be verified.
func TestTLS(t *testing.T) {
	cert, key := backendtest.SelfSigned(t, "a test")
	other, _ := backendtest.SelfSigned(t, "a test")
	for _, image := range []string{"mariadb-11.8", "mysql-9.7"} {
		t.Run(image, func(t *testing.T) {
			c := privateServer(t, containers.Spec{
				Image: image, Files: map[string]string{"/tls/cert.pem": cert, "/tls/key.pem": key},
				Command: []string{"--ssl-cert=/tls/cert.pem", "--ssl-key=/tls/key.pem", "--ssl-ca=/tls/cert.pem", "--require-secure-transport=ON"},
			})
			write := func(name, text string) string {
				path := filepath.Join(t.TempDir(), name)
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				return path
			}

			o := map[string]any{"url": serverURL(c)}
			refused(t, o, store.ErrNotApplied, "set tls")
			refused(t, with(o, "tls", true), store.ErrNotApplied, "certificate")
			refused(t, with(o, "caFile", write("other.pem", other)), store.ErrNotApplied, "certificate")

			trusting := with(o, "caFile", write("ca.pem", cert))
			verified := mustStart(t, trusting)
			checkWorks(t, verified)
			backendtest.DescribesSecurity(t, verified, "TLS", "yes")

			// The advice for Java's parameter leads to a form that verifies the server.
			refused(t, with(trusting, "url", serverURL(c)+"?useSSL=true"), store.ErrNotApplied, "replace it with tls=true")
			refused(t, with(o, "url", serverURL(c)+"?tls=true"), store.ErrNotApplied, "certificate")

			checkVerifyCA(t, c, write("ca.pem", cert))

			b := mustStart(t, with(o, "url", "mysql://"+c.Addr()+"/jobs?ssl-mode=REQUIRED", "username", "root", "password", testPassword))
			backendtest.DescribesSecurity(t, b, "TLS", "no")
			about, err := b.Describe(t.Context())
			if err != nil {
				t.Fatalf("Describe: %v", err)
			}
			if !strings.Contains(fmt.Sprint(about.Settings), "TLS_") {
				t.Errorf("Settings = %v, want a TLS_ cipher among them", about.Settings)
			}
		})
	}
}
