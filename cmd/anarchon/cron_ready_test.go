//go:build linux || darwin

package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

func TestCronBecomesReadyAfterGrant(t *testing.T) {
	db := containertest.Start(t, containertest.MariaDB("secret"))
	plugin, err := mysqlPlugin()
	if err != nil {
		t.Fatal(err)
	}

	execSQL := func(statements string) {
		t.Helper()
		out, err := db.Exec(t.Context(), "mariadb", "--socket=/run/mysqld/mysqld.sock", "-psecret", "jobs", "-e", statements)
		if err != nil {
			t.Fatalf("executing %s: %v\n%s", statements, err, out)
		}
	}
	startAs := func(user string) *cronProcess {
		dir := cronDir(t, `{name: rare, schedule: "0 0 29 2 *", command: "true"}`)
		return startCronProcess(t, dir, nil, "-plugin", plugin,
			"-store", "mysql://"+user+":secret@"+db.Addr()+"/jobs", "-namespace", "default", "-listen", "0")
	}

	startAs("root").awaitReadiness(http.StatusOK, "ok") // creates the table

	execSQL("CREATE USER app IDENTIFIED BY 'secret'; GRANT SELECT, INSERT, UPDATE ON anarchon TO app")
	p := startAs("app")
	body := p.awaitReadiness(http.StatusServiceUnavailable, "lacks DELETE on table")

	_, grant, found := strings.Cut(body, "have an administrator run:\n\t")
	if !found {
		t.Fatalf("body = %q, want a statement for an administrator", body)
	}
	execSQL(grant)
	p.awaitReadiness(http.StatusOK, "ok")
}

// awaitReadiness waits until /readyz responds with status and a body that contains text.
func (p *cronProcess) awaitReadiness(status int, text string) (body string) {
	p.t.Helper()
	p.Await("/readyz to respond with "+text, func() bool {
		var got int
		got, body = p.request("/readyz")
		return got == status && strings.Contains(body, text)
	})
	return body
}
