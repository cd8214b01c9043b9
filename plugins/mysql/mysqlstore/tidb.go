package mysqlstore

import "strings"

// TiDB speaks MySQL's protocol, but differs in two ways that would let two steps decide on the same job:
//
//   - It runs a versioned comment whatever its number, and takes no lock at all for FOR UPDATE SKIP LOCKED
//     (pingcap/tidb#69720). See [table.batchLockSQL].
//   - In its optimistic mode, FOR UPDATE takes no lock before the commit, and READ COMMITTED has no effect.
//     Every session of the backend therefore selects the pessimistic mode.

// tidbModeVariable is the variable for the transaction mode. It also identifies TiDB, whose administrator can
// configure any version string.
const tidbModeVariable = "tidb_txn_mode"

// pessimistic is the mode that locks rows. A session that has it is left alone, because a hosted server
// may forbid setting the variable.
const pessimistic = "pessimistic"

// isTiDB reports whether the variables are those of TiDB.
func isTiDB(vars map[string]string) bool {
	_, hasMode := vars[tidbModeVariable] // an old cluster has an empty value, which means optimistic
	return hasMode || strings.Contains(vars["version"], "TiDB")
}

// tidbName returns the product name for a version string such as 8.0.11-TiDB-v8.5.6. The version of
// MySQL follows that name.
func tidbName(version string) string {
	if _, release, ok := strings.Cut(version, "-TiDB-v"); ok {
		return "TiDB " + release + " as MySQL"
	}
	return "TiDB as MySQL"
}
