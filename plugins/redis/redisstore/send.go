package redisstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// call is a script invocation or, if script is nil, a read-only command.
type call struct {
	script *script
	args   []any // the full command; for a script, newCommand fills in the first two elements
	items  int   // number of batch items, or 0 if the call is not a batch; see lua/steps.lua
}

// scriptCall returns a call that runs s.
func scriptCall(s *script, keys []string, args ...any) call {
	// The layout is EVAL or EVALSHA, the script, the number of keys, the keys, and the arguments.
	all := make([]any, 3, 3+len(keys)+len(args))
	all[2] = len(keys)
	for _, k := range keys {
		all = append(all, k)
	}
	return call{script: s, args: append(all, args...)}
}

// readCommand returns a call of a read-only command.
func readCommand(args ...any) call { return call{args: args} }

// name returns the name of the script or command, for error messages.
func (c *call) name() string {
	if c.script == nil {
		return fmt.Sprint(c.args[0])
	}
	return c.script.name
}

// reply is the result of a call: a list of strings, or an error.
type reply struct {
	words []string
	items []any // set instead of words for a batch, one element per item
	err   error
	moved bool // a Cluster node replied MOVED, and the call was resent to another node
}

// noRetryCmd is a command that the driver must not resend. Disabling the driver's retries is not
// enough: the Cluster client uses its redirect limit, which must stay positive, to also resend
// commands whose reply was lost.
type noRetryCmd struct{ *redis.Cmd }

// NoRetry disables the driver's retries for this command.
func (noRetryCmd) NoRetry() bool { return true }

func newCommand(ctx context.Context, c *call, evalsha bool) noRetryCmd {
	switch {
	case c.script == nil:
	case evalsha:
		c.args[0], c.args[1] = "evalsha", c.script.sha
	default:
		c.args[0], c.args[1] = "eval", c.script.text
	}
	return noRetryCmd{redis.NewCmd(ctx, c.args...)}
}

var errReply = errors.New("unexpected reply from the script")

// readReply converts the result of cmd. A script returns either a space-separated string or a list.
// A nil element in a list becomes an empty word.
func readReply(c *call, cmd *redis.Cmd) reply {
	v, err := cmd.Result()
	if err != nil {
		return reply{err: err}
	}

	if c.items == 0 {
		return appendWords(nil, v)
	}
	list, ok := v.([]any)
	if !ok || len(list) != c.items {
		return reply{err: errReply}
	}
	return reply{items: list}
}

// appendWords appends the strings in the Redis response v to words and returns them as a reply. A
// response that is a single string is split at spaces.
func appendWords(words []string, v any) reply {
	switch v := v.(type) {
	case string:
		for w := range strings.SplitSeq(v, " ") {
			words = append(words, w)
		}
		return reply{words: words}
	case []any:
		if words, ok := flatten(slices.Grow(words, len(v)), v); ok {
			return reply{words: words}
		}
	}
	return reply{err: errReply}
}

// replyError is an error reply that the driver did not parse as one, such as the error of one batch
// item. Scripts return that error as a string that starts with "-", because the driver treats some
// error replies inside a list as an error of the whole command and leaves the rest of the list unread.
type replyError string

func (e replyError) Error() string { return string(e) }

// RedisError implements [redis.Error], which distinguishes server replies from network errors.
func (replyError) RedisError() {}

// sendBatch sends batch calls and yields one reply per item. The words of a reply are valid only
// until the next one is yielded.
func (p *pool) sendBatch(ctx context.Context, calls []call, confirm *redis.IntCmd) iter.Seq[reply] {
	replies := p.send(ctx, calls, confirm)
	return func(yield func(reply) bool) {
		var words []string
		for i, callReply := range replies {
			for item := range calls[i].items {
				itemReply := callReply
				if callReply.err == nil {
					if text, ok := callReply.items[item].(string); ok && strings.HasPrefix(text, "-") {
						itemReply = reply{err: replyError(text[1:])}
					} else {
						itemReply = appendWords(words[:0], callReply.items[item])
						words = itemReply.words
					}
					if itemReply.err != nil {
						itemReply.err = p.explain(errs.Call(calls[i].name(), itemReply.err))
					}
				}

				if !yield(itemReply) {
					return
				}
			}
		}
	}
}

// flatten appends the strings of list and its nested lists to words. It returns false if an element
// has another type.
func flatten(words []string, list []any) (_ []string, ok bool) {
	for _, item := range list {
		switch v := item.(type) {
		case string:
			words = append(words, v)
		case nil:
			words = append(words, "")
		case []any:
			words, ok = flatten(words, v)
			if !ok {
				return nil, false
			}
		default:
			return nil, false
		}
	}
	return words, true
}

// sendOne sends a single call.
func (p *pool) sendOne(ctx context.Context, c call) ([]string, error) {
	r := p.send(ctx, []call{c}, nil)[0]
	return r.words, r.err
}

// sendReads sends read-only commands and returns the words of each reply and the first error.
func (p *pool) sendReads(ctx context.Context, calls []call) (words [][]string, err error) {
	if len(calls) == 0 {
		return nil, nil
	}
	for _, r := range p.send(ctx, calls, nil) {
		words = append(words, r.words)
		err = cmp.Or(err, r.err)
	}
	return words, err
}

// scanCount is the number of keys that the server examines per SCAN. A step blocks the server for
// about 6 ms. With smaller steps, the round trips would use up the deadline in a large database.
const scanCount = 4000

// scan calls found with batches of the keys that start with prefix. It uses SCAN so that it does
// not block the server, and may therefore report a key twice.
func (p *pool) scan(ctx context.Context, prefix string, found func(*redis.Client, []string) error) error {
	var cursor uint64
	for {
		err := p.use(ctx, func(to route) (err error) { // one step at a time, so that heartbeats get a turn
			var keys []string
			keys, cursor, err = to.conn.Scan(ctx, cursor, prefix+"*", scanCount).Result()
			if err != nil || len(keys) == 0 {
				return err
			}
			return found(to.node, keys)
		})
		if cursor == 0 || err != nil {
			return err
		}
	}
}

// unexpectedReply returns the error for a reply that this version's scripts never produce.
func unexpectedReply(s *script, words []string) error {
	return errs.Unknown(s.name, fmt.Errorf("%w: %.120q", errReply, strings.Join(words, " ")))
}
