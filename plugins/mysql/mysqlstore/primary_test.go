package mysqlstore

import (
	"errors"
	"io"
	"testing"

	"github.com/go-sql-driver/mysql"
)

// TestFailoverDecision selects host a beside host b, and then loses the connection to a.
func TestFailoverDecision(t *testing.T) {
	var (
		standby    = host{readOnly: "read_only", replication: replicationOn}
		replicates = host{replication: replicationOn}
		stopped    = host{replication: replicationOff}
		reset      = host{replication: replicationOff, noSource: true}
	)
	for _, c := range []struct {
		name    string
		a       host
		b       []host // the states of b while a is in use, and finally without a
		aErr    error
		wantErr error
	}{
		{"promoted", stopped, []host{standby, stopped}, io.EOF, nil},
		{"writable replica promoted", stopped, []host{standby, replicates, stopped}, io.EOF, nil},
		{"applier stopped earlier", stopped, []host{standby, stopped, stopped}, io.EOF, errNotPrimary},
		{"read-only again", stopped, []host{standby, stopped, standby, stopped}, io.EOF, nil},
		{"replication reset", stopped, []host{standby, stopped, reset}, io.EOF, nil},
		{"primary has too many connections", stopped, []host{standby, stopped}, &mysql.MySQLError{Number: 1040}, errNotPrimary},
		{"primary shuts down", stopped, []host{standby, stopped}, &mysql.MySQLError{Number: 1053}, nil},
		{"circular pair", replicates, []host{standby, replicates}, io.EOF, nil},
		{"circular pair, both were writable", replicates, []host{standby, replicates, replicates}, io.EOF, errNotPrimary},
		{"replica of a plain primary", stopped, []host{standby, replicates}, io.EOF, errNotPrimary},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := c.a
			a.addr, a.id = "a", identity{ServerID: "1"}
			var known primaryRecord
			for i, b := range c.b {
				b.addr, b.id, b.record = "b", identity{ServerID: "2"}, a.record
				if i == len(c.b)-1 {
					_, err := choosePrimary([]*host{{addr: "a", err: c.aErr}, &b}, known)
					if !errors.Is(err, c.wantErr) {
						t.Errorf("got %v; want %v", err, c.wantErr)
					}
					return
				}
				hosts := []*host{&a, &b}
				if h, err := choosePrimary(hosts, known); h != &a || err != nil {
					t.Fatalf("check %d chose %+v, %v; want a", i, h, err)
				}
				known = nextRecord(&a, hosts, known)
				a.record = known
			}
		})
	}
}

func TestGaleraStartsWithNodeDown(t *testing.T) {
	if _, err := choosePrimary([]*host{{err: io.EOF}, {cluster: "c", replication: replicationUnknown}}, primaryRecord{}); err != nil {
		t.Error(err)
	}
}
