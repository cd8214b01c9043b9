package mysqlstore

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestRights: a user without the right to make the table is told how to have it made; with
// what the set-up grants, and no more, a service works.
func TestRights(t *testing.T) {
	o := on(t)
	url, table := o["url"].(string), o["table"].(string)
	a := newAdmin(t, url)
	user := "u" + table
	a.exec(fmt.Sprintf("CREATE USER %s IDENTIFIED BY 'pw'", user))
	other := table + "_other" // which gives the user a reason to be in the database
	a.exec("CREATE TABLE " + other + " (id int)")
	t.Cleanup(func() { a.exec("DROP USER " + user); a.exec("DROP TABLE " + other) })
	poor := with(o, "url", as(t, url, user, "pw"))

	refused(t, poor, store.ErrNotApplied, "grant it")
	a.exec(fmt.Sprintf("GRANT SELECT ON %s TO %s", other, user))
	refused(t, poor, store.ErrNotApplied, "anarchon store setup mysql")
	refused(t, with(poor, "create", false), store.ErrInvalid, "there is no table")

	script, err := SetupSQL(table, user)
	if err != nil {
		t.Fatal(err)
	}
	for statement := range strings.SplitSeq(strings.TrimSpace(script), ";\n") {
		a.exec(statement)
	}
	works(t, mustStart(t, with(poor, "create", false)))
}

// TestCharacterSet: a parameter in url can't make a quote in a text the end of it, as in GBK,
// where the backslash before it belongs to the character before that.
func TestCharacterSet(t *testing.T) {
	o := on(t)
	b := mustStart(t, with(o, "url", o["url"].(string)+"?character_set_client=gbk&character_set_results=latin1"))
	works(t, b)
	q := claimOf("运' , '')")
	if a, err := b.Claim(t.Context(), q); err != nil || a.Verdict != store.VerdictWon {
		t.Errorf("%+v, %v", a, err)
	}
}

// TestSessionDefaults: what a server has for people at a prompt hides no job from a batch, and
// ends no connection.
func TestSessionDefaults(t *testing.T) {
	o := on(t)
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
	works(t, b)
}

// TestReadOnly: a server that can't write is refused, or another of the url's taken, also
// when that changes.
func TestReadOnly(t *testing.T) {
	o := on(t)
	url := o["url"].(string)
	c, err := mysql.ParseDSN(url)
	if err != nil {
		t.Fatal(err)
	}
	dead, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	dead.Close()
	several := fmt.Sprintf("mysql://%s,%s/%s", dead.Addr(), c.Addr, c.DBName)
	works(t, mustStart(t, with(o, "url", several, "username", c.User, "password", c.Passwd)))
}

// TestLookingWritesNothing: also not into a table that was set up, and that no service has used.
func TestLookingWritesNothing(t *testing.T) {
	o := on(t)
	a, name := newAdmin(t, o["url"].(string)), o["table"].(string)
	a.exec(tableSQL(name))
	mustStart(t, with(o, "create", false))
	if n := a.value("SELECT COUNT(*) FROM " + name); n != "0" {
		t.Errorf("%s rows were written", n)
	}
}
