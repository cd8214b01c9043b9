package mysqlstore

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestPrivileges checks that a user without the CREATE privilege gets an error with instructions,
// and that the privileges granted by Setup are enough for a service and cover no other table.
func TestPrivileges(t *testing.T) {
	o := freshOptions(t)
	url, table := o["url"].(string), o["table"].(string)
	a := newAdmin(t, url)
	user := "u" + table
	a.exec(fmt.Sprintf("CREATE USER %s IDENTIFIED BY 'pw'", user))
	other := table + "_other" // a grant on this table gives the user access to the database
	a.exec("CREATE TABLE " + other + " (id int)")
	t.Cleanup(func() {
		a.exec("DROP USER " + user)
		a.exec("DROP TABLE " + other)
	})
	unprivileged := with(o, "url", urlForUser(t, url, user, "pw"))

	// Without the table, the start fails: first for lack of any access, and then of CREATE.
	refused(t, unprivileged, store.ErrNotApplied, "grant access to it")
	a.exec(fmt.Sprintf("GRANT SELECT ON %s TO %s", other, user))
	refused(t, unprivileged, store.ErrNotApplied, "anarchon store setup mysql")
	refused(t, with(unprivileged, "create", false), store.ErrInvalid, "there is no table")

	// With the table, a user that can only read starts with a warning.
	mustStart(t, o)
	a.exec(fmt.Sprintf("GRANT SELECT ON %s TO %s", table, user))
	d, err := mustStart(t, unprivileged).Describe(t.Context())
	if err != nil || !strings.Contains(strings.Join(d.Warnings, "\n"), "GRANT SELECT, INSERT, UPDATE, DELETE") {
		t.Errorf("a user that can only read: %q, %v; want a warning with the grant", d.Warnings, err)
	}

	// The setup script grants all that a service needs.
	script, err := SetupSQL(table, user)
	if err != nil {
		t.Fatal(err)
	}
	for statement := range strings.SplitSeq(strings.TrimSpace(script), ";\n") {
		a.exec(statement)
	}
	checkWorks(t, mustStart(t, with(unprivileged, "create", false)))

	// The server denies the user another team's table in the same database.
	otherTeam := freshOptions(t)
	mustStart(t, otherTeam)
	outsider := newAdmin(t, unprivileged["url"].(string))
	for _, format := range []string{"SELECT * FROM %s", "INSERT INTO %s VALUES ()", "UPDATE %s SET data = ''", "DELETE FROM %s"} {
		query := fmt.Sprintf(format, otherTeam["table"])
		if _, err := outsider.db.ExecContext(t.Context(), query); err == nil || !strings.Contains(err.Error(), "command denied") {
			t.Errorf("%s: error = %v, want the command denied", query, err)
		}
	}
}

// TestCharacterSet checks that a charset parameter in the url cannot break the escaping of quotes.
// In GBK, the escaping backslash can become part of the preceding character.
func TestCharacterSet(t *testing.T) {
	o := freshOptions(t)
	b := mustStart(t, with(o, "url", o["url"].(string)+"?character_set_client=gbk&character_set_results=latin1"))
	checkWorks(t, b)

	q := claimOf("运' , '')")
	if a, err := b.Claim(t.Context(), q); err != nil || a.Verdict != store.VerdictWon {
		t.Errorf("claim = %+v, %v; want won", a, err)
	}
}

// TestSessionDefaults checks that server limits meant for interactive users neither hide jobs from
// a batch nor close connections.
func TestSessionDefaults(t *testing.T) {
	o := freshOptions(t)
	b := mustStart(t, with(o, "url", o["url"].(string)+"?sql_select_limit=1&sql_safe_updates=1&completion_type=2"))
	qs := []store.ClaimRequest{claimOf("a"), claimOf("b")}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()

	var beats []store.HeartbeatRequest
	for i, r := range b.(storekit.ClaimBatcher).ClaimBatch(ctx, qs) {
		beats = append(beats, store.HeartbeatRequest{Job: qs[i].Job, Slot: qs[i].Slot, Token: r.Answer.Token, Lease: qs[i].Lease})
	}
	for _, r := range b.(storekit.HeartbeatBatcher).HeartbeatBatch(ctx, beats) {
		if !r.Answer.Renewed {
			t.Errorf("heartbeat: %+v", r)
		}
	}

	checkWorks(t, b)
}

// TestReadOnly checks that the backend skips a host of the url that refuses connections, and uses
// the next. TestPrimaryAndReplica covers a host that responds but is read-only.
func TestReadOnly(t *testing.T) {
	o := freshOptions(t)
	url := o["url"].(string)
	c, err := mysql.ParseDSN(url)
	if err != nil {
		t.Fatal(err)
	}

	several := fmt.Sprintf("mysql://%s,%s/%s", port.RefusingAddr(t), c.Addr, c.DBName)
	checkWorks(t, mustStart(t, with(o, "url", several, "username", c.User, "password", c.Passwd)))
}

// TestNoCreateWritesNothing checks that a reading backend leaves a new, unused table empty.
func TestNoCreateWritesNothing(t *testing.T) {
	o := freshOptions(t)
	a := newAdmin(t, o["url"].(string))
	name := o["table"].(string)
	a.exec(tableSQL(name))

	mustStart(t, with(o, "create", false))
	if n := a.value("SELECT COUNT(*) FROM " + name); n != "0" {
		t.Errorf("%s rows were written", n)
	}
}
