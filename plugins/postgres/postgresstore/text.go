package postgresstore

import (
	"embed"
	"strings"
)

//go:embed sql
var embedded embed.FS

// storeNow is the server's clock in Unix milliseconds: not the time at which the
// transaction began, which was before it waited for locks.
const storeNow = "floor(extract(epoch FROM clock_timestamp()) * 1000)::bigint"

// texts reads embedded SQL, for one schema and one clock.
type texts struct{ schema, now string }

// file returns a file's SQL, filled: with $SCHEMA, its name as a literal, and $NOW replaced.
func (t texts) file(name string) string {
	b, err := embedded.ReadFile("sql/" + name + ".sql")
	if err != nil {
		panic(err) // the file is part of the program
	}
	return t.fill(string(b))
}

func (t texts) fill(sql string) string {
	return strings.NewReplacer("$SCHEMA", quoteName(t.schema), "$NAME", "'"+t.schema+"'", "$NOW", t.now).Replace(sql)
}

// quoteName makes an identifier.
func quoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// statements are the calls of the verbs. Of those that are empty the schema's revision
// has none.
type statements struct {
	claim, heartbeat, finish, unfinished, history, pause string

	claims, finishes           string // as claim and finish, and faster for many
	plainClaims, plainFinishes string // which leave the others out

	job, jobs, page string // what is known of one job, of several, of all
}

// statements are those for a schema of a revision.
func (t texts) statements(revision int) statements {
	s := quoteName(t.schema)
	// The warning that noteWarning looks for must arrive whatever the role's defaults
	// are. It is asked for in the transaction: a pooler keeps nothing between two, and
	// takes no such parameter when connecting.
	heard := "SELECT r.* FROM set_config('client_min_messages', 'warning', true), " + s
	jobs, attempts := s+".job", s+".attempt"
	switch revision { // defaults stand for the columns that it lacks
	case 2:
		jobs = "(SELECT *, NULL::bigint[] AS gaps FROM " + jobs + ")"
	case 1:
		jobs = `(SELECT id, namespace, name, newest, last_token, history, unfinished_from, fingerprint,
			NULL::bigint[] AS gaps, 0 AS gap_from, 0 AS gap_to, 0 AS gap2_from, 0 AS gap2_to,
			0::bigint AS paused_from, 0::bigint AS paused_until, ''::bytea AS paused_by, ''::bytea AS paused_why FROM ` + jobs + ")"
		attempts = `(SELECT job, slot, token, lease, lease_end, started_at, ended_at, attempt, max_attempts, handed_over,
			reason, overlap, status, instance, error, false AS by_hand, ''::bytea AS schedule FROM ` + attempts + ")"
	}
	recall := func(name, which string) string {
		return strings.NewReplacer("$JOB", jobs, "$ATTEMPT", attempts, "$WHICH", which).Replace(t.file(name))
	}
	all := statements{
		claim:         heard + ".claim_v2($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16) WITH ORDINALITY AS r",
		claims:        heard + ".claim_v4($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16) AS r",
		plainClaims:   heard + ".claim_v5($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15) AS r",
		heartbeat:     heard + ".heartbeat_v1($1, $2, $3, $4, $5) WITH ORDINALITY AS r",
		finish:        heard + ".finish_v1($1, $2, $3, $4, $5, $6, $7) WITH ORDINALITY AS r",
		finishes:      heard + ".finish_v4($1, $2, $3, $4, $5, $6, $7) AS r",
		plainFinishes: heard + ".finish_v5($1, $2, $3, $4, $5, $6) AS r",
		unfinished:    "SELECT * FROM " + s + ".unfinished_v2($1, $2)",
		history:       recall("history", ""),
		pause:         heard + ".pause_v2($1, $2, $3, $4, $5) AS r",
		job:           recall("jobs", "t.name = $2"),
		jobs:          recall("jobs", "t.name = ANY ($2)"),
		page:          recall("jobs", "t.name > $2 ORDER BY t.name LIMIT $3"),
	}
	if revision == 1 {
		all.claim = heard + ".claim_v1($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14) WITH ORDINALITY AS r"
		all.unfinished = "SELECT *, 0::bigint, false FROM " + s + ".unfinished_v1($1, $2)"
		all.pause = ""
	}
	if revision < 5 {
		all.claims, all.finishes, all.plainClaims, all.plainFinishes = all.claim, all.finish, "", ""
	}
	return all
}
