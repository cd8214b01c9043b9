package redisstore

import (
	"context"
	"errors"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/storekit/backend"
)

// refusal is an error reply by which the server says that it did not execute a
// command, and what to do about it.
type refusal struct{ prefix, remedy string }

// refusals are recognised by how they begin. A reply that is not here may come
// from the middle of a script: it is unknown.
var refusals = []refusal{
	{"NOSCRIPT", "the server lost the script twice in one call; ask again"},
	{"OOM", "the server is out of memory: raise maxmemory or free memory; runs that are under way can still be renewed and finished"},
	{"READONLY", "this server is a replica; name the primary, or use Sentinel (sentinelMaster) or a Cluster (cluster), which follow a failover"},
	{"NOAUTH", "the server wants a password; set the option password, and username if it is not the default user's"},
	{"WRONGPASS", "the server does not accept the user or the password; check the options username and password"},
	{"NOPERM", "the user lacks a right"},
	{"LOADING", "the server is loading its data after a start; it will answer when it is done"},
	{"MASTERDOWN", "this server is a replica that lost its primary; name the primary"},
	{"CLUSTERDOWN", "the Cluster does not serve the namespace's hash slot; see CLUSTER INFO and CLUSTER SLOTS on its nodes"},
	{"TRYAGAIN", "the Cluster is moving the namespace's keys to another node; ask again"},
	{"MOVED", "the server is a node of a Cluster; set the option cluster"},
	{"ASK", "the server is a node of a Cluster; set the option cluster"},
	{"CROSSSLOT", "the keys of a namespace must lie in one slot; is a proxy between that changes keys?"},
	{"BUSY", "a script of somebody else keeps the server busy; see SCRIPT KILL"},
	{"MISCONF", "the server can't write to its disk and takes no writes; see its log"},
	{"NOREPLICAS", "fewer replicas follow than min-replicas-to-write asks for, and so long the server takes no writes, also no heartbeats; bring them back, or lower it"},
	{"DENIED", "the server is in protected mode and takes local connections only; give it a password"},
	{"WRONGTYPE", "a key of this namespace holds something of another program; use another namespace"},
	{"DAMAGED", "the record was changed by hand or by another program; restore a backup"},
	{"NOPROTO", "the server does not speak the protocol; is it a Redis or Valkey?"},
	{"ERR max number of clients", "raise maxclients of the server, or lower poolSize"},
	{"ERR unknown command", "the server, or a proxy before it, does not have this command"},
	{"ERR DB index is out of range", "the server has fewer databases (databases in its settings; cluster-databases in a Cluster of Valkey 9); lower the option db"},
	{"ERR SELECT is not allowed in cluster mode", "a Cluster of Redis has database 0 only; leave the option db out, and set the option cluster"},
	{"ERR This instance has cluster support disabled", "the server is no Cluster; leave the option cluster out"},
	{"ERR AUTH <password> called without any password", "the server has no password; leave the option password out"},
	{"ERR Client sent AUTH, but no password is set", "the server has no password; leave the option password out"},
}

// refusalOf returns the zero value if the error is none of them.
func refusalOf(err error) refusal {
	var text string
	if login, ok := errors.AsType[refusedLogin](err); ok {
		text = login.Error()
	} else if reply, ok := errors.AsType[redis.Error](err); ok {
		text = reply.Error()
	}
	for _, r := range refusals {
		if strings.HasPrefix(text, r.prefix) {
			return r
		}
	}
	return refusal{}
}

// errs makes the errors of calls.
var errs = backend.Errors{Backend: "redis", Sure: undone, Hint: remedy}

// undone reports whether a call was refused, or never sent: the driver returns the context's
// own error only while it waits for a connection; when it gives up an answer, the error is the
// network's.
func undone(err error) bool {
	return refusalOf(err) != refusal{} || errors.As(err, new(*dialError)) || errors.Is(err, redis.ErrPoolTimeout) || errors.Is(err, redis.ErrPoolExhausted) || errors.Is(err, redis.ErrClosed) ||
		err == context.DeadlineExceeded || err == context.Canceled
}

func remedy(err error) string {
	if errors.Is(err, errNoRedis) {
		return "it may speak TLS; then set tls, or use rediss://"
	}
	return refusalOf(err).remedy
}
