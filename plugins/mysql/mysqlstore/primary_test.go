package mysqlstore

import (
	"errors"
	"io"
	"strings"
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

func TestHintFollowsItsHost(t *testing.T) {
	down := &host{addr: "a", err: io.EOF}
	replica := &host{addr: "b", replication: replicationOn}
	_, err := choosePrimary([]*host{down, replica}, primaryRecord{})
	lines := strings.Split(explainStart(err).Error(), "\n")
	if len(lines) != 2 || !strings.HasSuffix(lines[0], withHint(io.EOF).Error()) ||
		!strings.HasSuffix(lines[1], "only if the primary is permanently gone, stop its replication to promote it") {
		t.Errorf("got %q; want the network hint on the first line, and conditional promotion on the second", lines)
	}
}

func TestSeveralWritersRemedy(t *testing.T) {
	newHost := func(addr string, r replication, lineage string, generation int) *host {
		h := &host{addr: addr, id: identity{ServerID: addr}, replication: r}
		if lineage != "" {
			h.record = primaryRecord{Lineage: lineage, Generation: generation, Writer: h.writer()}
		}
		return h
	}
	a := newHost("a", replicationOff, "x", 2)
	for want, b := range map[string]*host{
		"b is a replica: set read_only = ON on b":                   newHost("b", replicationOn, "", 0),
		"b has missed a failover to a: set read_only = ON on b":     newHost("b", replicationOff, "x", 1),
		"not copies of each other, so remove from url":              newHost("b", replicationOff, "y", 1),
		"on that host; if the servers are unrelated, remove one of": newHost("b", replicationUnknown, "", 0),
	} {
		for _, hosts := range [][]*host{{a, b}, {b, a}} {
			if err := checkSingleWriter(hosts); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v; want an error containing %q", err, want)
			}
		}
	}
}
