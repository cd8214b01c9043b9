// Package redisstore is the backend for Redis and Valkey. It has four strategies:
// lease supports all operations, while stream-id, idmp and script are claim-only.
//
// Each operation that writes is a Lua script, so it is atomic and uses the server's
// clock. One script call evaluates several items of a batch. The scripts in lua/
// implement the rules in docs/backends/protocol.md.
//
// strategy.go selects the scripts and builds their arguments, and answer.go and
// record.go decode their replies. connect.go manages connections, send.go sends
// pipelines, and errors.go classifies errors. check.go, permissions.go and format.go
// contain the startup checks. client.go adapts the service's own client; see [FromClient].
package redisstore
