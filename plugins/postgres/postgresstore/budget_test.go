package postgresstore

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// Batched claims must reach 80% of the throughput of pgbench with the same function, batch size and
// connections, and three times that of single claims. The three are measured alternately on one
// server and compared per round.
func TestBudget(t *testing.T) {
	budget.Only(t)
	const size, turns = 64, 11
	const during = time.Second // pgbench accepts only whole seconds
	c := privateServer(t, "postgres-18")
	ip, err := c.IP(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}
	direct := func() settings { return settingsOn(t, serverURL(c)).at(t, ip+":5432") } // bypasses the container engine's proxy
	batched, single := newLoad(t, direct(), size), newLoad(t, direct(), 1)
	other := direct()
	open(t, other)
	bench := newPgbench(t, c, other.schema, size)

	rates := budget.Alternate(turns, // The warm-up round fills the histories.
		func() float64 { return bench.rate(during) },
		func() float64 { return batched.rate(t, during) },
		func() float64 { return single.rate(t, during) })
	theirs, ours, alone := rates[0], rates[1], rates[2]
	t.Logf("claims/s in all turns: batches %.0f, pgbench %.0f, one by one %.0f", ours, theirs, alone)
	batches := fmt.Sprintf("claims/s in batches of %d, %d connections", size, benchConnections)
	budget.RateRow(t, "postgres", batches+", against pgbench with the same function", ours, theirs, 0.8)
	budget.RateRow(t, "postgres", batches+", against one by one", ours, alone, 3)
}

// pgbench runs the claim function with pgbench inside the server's container, which bypasses the
// container network.
type pgbench struct {
	t      testing.TB
	c      *containers.Container
	size   int
	rounds int
}

const pgbenchScript = "/tmp/claim.sql"

func newPgbench(t testing.TB, c *containers.Container, schema string, size int) *pgbench {
	all := func(value string) string { return fmt.Sprintf("array_fill(%s, ARRAY[%d])", value, size) }
	each := func(value string) string {
		return fmt.Sprintf("(SELECT array_agg(%s) FROM generate_series(1, %d) AS g)", value, size)
	}
	script := `\set n :n + 1` + "\n" + fmt.Sprintf("SELECT count(*) FROM %s.claim_v2(%s) WHERE o_verdict = 'won';\n", quoteName(schema), strings.Join([]string{
		"'default'::bytea",
		each("('reports/customer-' || :client_id || '-' || g)::bytea"),
		all(fmt.Sprintf("%d::bigint + :n", time.Now().UnixMilli())),
		each("uuid_send(gen_random_uuid())"),
		all("0"), all("'a'::bytea"), all("'scheduled'::text"), all("1::bigint"),
		all("31622400000::bigint"), all("31622400000::bigint"), all("'allow'::text"), all("3"), all("3"), all("''::bytea"), all("''::bytea"), all("false"),
	}, ", "))
	p := &pgbench{t: t, c: c, size: size}
	p.exec("sh", "-c", fmt.Sprintf("cat > %s <<'EOF'\n%sEOF", pgbenchScript, script))
	return p
}

func (p *pgbench) exec(command ...string) string {
	p.t.Helper()
	out, err := p.c.Exec(p.t.Context(), command...)
	if err != nil {
		testerr.Fatal(p.t, err)
	}
	return out
}

var tps = regexp.MustCompile(`tps = ([0-9.]+)`)

func (p *pgbench) rate(during time.Duration) float64 {
	p.t.Helper()
	p.rounds++
	// Each run uses later slots than the previous one.
	command := fmt.Sprintf("PGPASSWORD='%s' pgbench -h 127.0.0.1 -U postgres -n -M prepared -c %d -j 2 -T %.0f -D n=%d -f %s postgres 2>&1",
		testPassword, benchConnections, during.Seconds(), p.rounds*10_000_000, pgbenchScript)
	out := p.exec("sh", "-c", command)
	m := tps.FindStringSubmatch(out)
	if m == nil || strings.Contains(out, "ERROR") {
		p.t.Fatalf("pgbench: %s", out)
	}
	n, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		p.t.Fatal(err)
	}
	return n * float64(p.size)
}
