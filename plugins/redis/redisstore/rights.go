package redisstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// Commands that the scripts of a strategy run, as lines for lua/rights.lua.
var (
	rightsToLook = []string{"eval 0 1 KEY1", "evalsha 0 1 KEY1", "time", "hmget KEY1 f", "hget KEY1 f"}
	rightsOfAll  = append(slices.Clip(rightsToLook), "exists KEY1", "hset KEY1 f v")
	rightsOfKind = map[bool][]string{ // to look: of strategy lease, and of the others
		true:  {"hvals KEY1", "zrevrangebyscore KEY1 0 0"},
		false: {"hkeys KEY1"},
	}
	rightsOf = map[string][]string{
		strategyLease: {
			"hdel KEY1 f", "hvals KEY1", "zadd KEY1 0 m",
			"zrangebyscore KEY1 0 0", "zrevrangebyscore KEY1 0 0", "zremrangebyrank KEY1 0 0",
		},
		strategyStreamID: {
			"hdel KEY1 f", "hkeys KEY1", "xadd KEY1 1-1 f v", "xlen KEY1", "xrange KEY1 - +", "xrevrange KEY1 + -", "xtrim KEY1 MAXLEN 1",
		},
		strategyIDMP: {
			"hdel KEY1 f", "hkeys KEY1", "xadd KEY1 1-1 f v", "xlen KEY1", "xrange KEY1 - +", "xtrim KEY1 MAXLEN 1",
			"xdel KEY1 1-1", "xinfo STREAM KEY1", "xcfgset KEY1 IDMP-MAXSIZE 1",
		},
		strategyScript: {
			"hdel KEY1 f", "hkeys KEY1", "lindex KEY1 0", "llen KEY1", "lpop KEY1", "rpush KEY1 v",
		},
	}
)

// rights are the lines for what these settings need.
func (s *settings) rights() []string {
	lines := slices.Concat(rightsOfAll, rightsOf[s.strategy])
	if !s.create {
		lines = slices.Concat(rightsToLook, rightsOfKind[s.strategy == strategyLease])
	}
	if s.waitReplicas > 0 {
		lines = append(lines, "wait 0 0")
	}
	return lines
}

// grant is the command that gives the user all rights that these settings need.
func (s *settings) grant() string {
	user, _ := s.target.login()
	words := []string{"ACL SETUSER", cmp.Or(user, "default"), "'~" + KeyPrefix(s.namespace) + "*'", "+info"}
	if s.target.db != 0 {
		words = append(words, "+select")
	}
	if s.target.cluster {
		words = append(words, "+cluster|slots")
	}
	for _, line := range s.rights() {
		name, _, _ := strings.Cut(line, " ")
		words = append(words, "+"+name)
	}
	return strings.Join(words, " ")
}

// checkRights asks the server which commands the user may not run on the
// namespace's keys; the error names them. It runs none of them.
func (b *Backend) checkRights(ctx context.Context) error { return b.checkRightsFor(ctx, &b.settings) }

// checkRightsFor is checkRights for the commands that the given settings need.
func (b *Backend) checkRightsFor(ctx context.Context, set *settings) error {
	c := run(b.scripts.rights, []string{b.keys.meta()})
	for _, line := range set.rights() {
		c.args = append(c.args, line)
	}
	missing, err := b.pools.claims.one(ctx, c)
	if err != nil || len(missing) == 0 {
		return err
	}
	user, _ := set.target.login()
	return fmt.Errorf("%w: redis: the user %q may not run %s on the keys of namespace %q; grant it by %s", store.ErrNotApplied,
		cmp.Or(user, "default"), strings.ToUpper(strings.Join(missing, ", ")), set.namespace, set.grant())
}

// explainRight adds to an error how to grant the right that is lacking, if one is.
func (s *settings) explainRight(err error) error {
	if refusalOf(err).prefix != "NOPERM" {
		return err
	}
	return fmt.Errorf("%w; grant it by %s", err, s.grant())
}
