// Package postgresstore is a lease backend on a PostgreSQL database, typically
// the one that a service already has.
//
// Each call is one PL/pgSQL function, an autocommit statement: one round trip, whatever
// the size of its batch. The function locks the rows of the batch's jobs, all batches in
// the same order, and then reads the server's clock and judges each item; see
// docs/protocol.md for the rules.
//
// Most claims and finishes are plain: a new slot, a slot that another has just won, the
// end of a job's only run. Functions of their own judge many such in one statement.
// What they leave of a batch is a second call.
//
// The files: sql/ has the tables and functions, a folder for each revision
// of the schema; the functions' names carry a version, so that plugins of different
// versions can share a database. claim.go, renew.go and recall.go carry the verbs to
// the functions and back; batch.go divides a batch; call.go makes the call and errors.go
// classes what went wrong; connect.go, connstring.go and parameters.go connect; setup.go
// makes what is missing, and revision.go does without it; facts.go, check.go and rights.go
// are the checks at the start.
//
// Where the server's default isolation is another than read committed, BEGIN, the
// call and COMMIT go together, still in one round trip. A batch has no savepoints: if
// the data of one item makes the server refuse the transaction, each half is asked
// again until that item is alone. Nothing that may have been done is sent twice.
//
// A change of the schema is a new file in a new folder of sql/ and a new revision in
// setup.go. Instances of an earlier version call the functions that they know: those stay,
// called as they were, and follow today's rules. testdata/first has what the first release
// made in their place: its stores must open.
//
// The tests start servers in containers (make images makes the images) and break
// them. Most share one server, which ANARCHON_TEST_POSTGRES_URL replaces by one that
// runs, as a superuser's url. With -every-fault the comparison with the model proves,
// for minutes, that it finds each of the model's faults; TestBudget with -budget
// measures, on an idle machine.
package postgresstore
