package redisstore

import (
	"context"
	"strings"

	"github.com/redis/go-redis/v9"
)

// readPrimary sends read-only calls, which a replica would serve from stale data, and fails them on
// a replica. It also returns the fields of the server's INFO replication.
//
// The role comes from an INFO command in the same pipeline, because Redis Cloud and Redis
// Enterprise do not allow INFO in scripts. If the server rejects INFO, the calls still succeed.
func (p *pool) readPrimary(ctx context.Context, calls ...call) (replies []reply, replication map[string]string) {
	all := p.send(ctx, append([]call{readCommand("info", "replication")}, calls...), nil)
	info := all[0]
	replies = all[1:]

	for i := range replies {
		// A redirected call ran on the primary of its key, not on the server that replied to INFO.
		if refusalOf(info.err).prefix == "READONLY" && !replies[i].moved {
			replies[i] = info
		}
	}

	return replies, parseInfo(strings.Join(info.words, " "))
}

// SetErr is called by the driver after it has read the reply, and before it decides whether to keep
// the connection. SetErr converts every sign of a replica to the reply READONLY, on which the driver
// closes the connection. The next connection then follows the address or the Sentinels to the new
// primary.
func (c noRetryCmd) SetErr(err error) {
	if reply, ok := err.(redis.Error); ok && strings.HasPrefix(reply.Error(), "ERR READONLY ") {
		err = replyError(strings.TrimPrefix(reply.Error(), "ERR ")) // some proxies add the prefix
	} else if err == nil && c.Name() == "info" {
		text, _ := c.Val().(string)
		if role := parseInfo(text)["role"]; role != "" && role != "master" {
			err = replyError("READONLY control records are not read from a replica")
		}
	}
	c.Cmd.SetErr(err)
}
