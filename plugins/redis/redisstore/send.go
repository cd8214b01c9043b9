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

// call is a script with its keys and arguments, or without one a command that only reads.
type call struct {
	script *script
	args   []any // the command; of a script its first two words come last
	items  int   // of a batch, if it carries some; see lua/steps.lua
}

// run is a call of a script.
func run(s *script, keys []string, args ...any) call {
	all := make([]any, 3, 3+len(keys)+len(args))
	all[2] = len(keys)
	for _, k := range keys {
		all = append(all, k)
	}
	return call{script: s, args: append(all, args...)}
}

// command is a call that only reads.
func command(args ...any) call { return call{args: args} }

// name says what it does, for errors.
func (c *call) name() string {
	if c.script == nil {
		return fmt.Sprint(c.args[0])
	}
	return c.script.name
}

// reply is what a script returned: texts. Or an error of one of the three
// classes.
type reply struct {
	words []string
	items []any // in place of words, if the call carried items
	err   error
}

// once is a command that the driver must not send twice. Setting the driver's
// retries to none is not enough: in a Cluster it counts redirects, which must go
// on, and resends also after a lost answer.
type once struct{ *redis.Cmd }

// NoRetry tells the driver.
func (once) NoRetry() bool { return true }

func newOnce(ctx context.Context, c *call, evalsha bool) once {
	switch {
	case c.script == nil:
	case evalsha:
		c.args[0], c.args[1] = "evalsha", c.script.sha
	default:
		c.args[0], c.args[1] = "eval", c.script.text
	}
	return once{redis.NewCmd(ctx, c.args...)}
}

// send runs the calls in order, in one pipeline on one connection. confirm, if
// not nil, is asked on the same connection how many replicas have what was
// written.
//
// A script that the server does not know is surely not executed: it is sent
// again, with its text. So is one that a Cluster sends elsewhere. Such a call is
// executed after the others of its batch; those are independent of it.
func (p *pool) send(ctx context.Context, calls []call, confirm *redis.IntCmd) []reply {
	client, err := p.acquire(ctx)
	if err != nil {
		return slices.Repeat([]reply{{err: err}}, len(calls))
	}
	defer p.release()

	replies := make([]reply, len(calls))
	all := make([]int, len(calls))
	for i := range all {
		all[i] = i
	}
	elsewhere := p.pipeline(ctx, client, calls, all, replies, true, confirm)
	p.follow(ctx, calls, elsewhere, replies)
	if len(elsewhere) > 0 && confirm != nil {
		confirm.SetErr(errors.New("some claims were sent on to another node of the Cluster"))
	}
	failed := false
	for i := range replies {
		if replies[i].err != nil {
			failed = true
			replies[i].err = p.explain(errs.Call(calls[i].name(), replies[i].err))
		}
	}
	if failed && p.cluster != nil {
		p.cluster.ReloadState(ctx) // in the background: another node may be the primary now
	}
	return replies
}

// pipeline sends some of the calls and keeps their replies. It returns those
// that a Cluster wants to have sent elsewhere.
func (p *pool) pipeline(ctx context.Context, client *redis.Client, calls []call, which []int, replies []reply, evalsha bool, confirm *redis.IntCmd) (elsewhere []int) {
	pipe := client.Pipeline()
	cmds := make([]once, len(which))
	for n, i := range which {
		cmds[n] = newOnce(ctx, &calls[i], evalsha)
		_ = pipe.Process(ctx, cmds[n]) // queues it; the error comes with Exec
	}
	if confirm != nil {
		_ = pipe.Process(ctx, onceInt{confirm})
	}
	_, _ = pipe.Exec(ctx) // each command has its own error

	var unknown []int
	for n, i := range which {
		replies[i] = read(&calls[i], cmds[n].Cmd)
		switch err := replies[i].err; {
		case err == nil:
		case evalsha && redis.HasErrorPrefix(err, "NOSCRIPT"):
			unknown = append(unknown, i)
		case p.cluster != nil && isRedirect(err):
			elsewhere = append(elsewhere, i)
		}
	}
	if len(unknown) > 0 {
		elsewhere = append(elsewhere, p.pipeline(ctx, client, calls, unknown, replies, false, confirm)...)
	}
	return elsewhere
}

// follow sends calls that a node of a Cluster refused to where it pointed; the
// driver then also looks at the Cluster anew.
func (p *pool) follow(ctx context.Context, calls []call, which []int, replies []reply) {
	for _, i := range which {
		for _, evalsha := range []bool{true, false} {
			cmd := newOnce(ctx, &calls[i], evalsha)
			_ = p.cluster.Process(ctx, cmd)
			replies[i] = read(&calls[i], cmd.Cmd)
			if !redis.HasErrorPrefix(replies[i].err, "NOSCRIPT") {
				break
			}
		}
	}
}

func isRedirect(err error) bool {
	_, moved := redis.IsMovedError(err)
	_, ask := redis.IsAskError(err)
	return moved || ask
}

var errReply = errors.New("the script's answer is none of its own")

// read takes the answer of a script: words, in one text or in a list. In that of a command
// what is missing is empty.
func read(c *call, cmd *redis.Cmd) reply {
	v, err := cmd.Result()
	if err != nil {
		return reply{err: err}
	}
	if c.items == 0 {
		return texts(nil, v)
	}
	list, ok := v.([]any)
	if !ok || len(list) != c.items {
		return reply{err: errReply}
	}
	return reply{items: list}
}

// texts appends the words of an answer to those that are there.
func texts(words []string, v any) reply {
	switch v := v.(type) {
	case string:
		for w := range strings.SplitSeq(v, " ") {
			words = append(words, w)
		}
		return reply{words: words}
	case []any:
		if words, ok := flat(slices.Grow(words, len(v)), v); ok {
			return reply{words: words}
		}
	}
	return reply{err: errReply}
}

// itemError is what the server says of one item. It comes as a text: of some error replies in
// a list the driver makes the error of the whole, and leaves the rest unread.
type itemError string

func (e itemError) Error() string { return string(e) }

// RedisError tells it from errors of the way to the server; see [redis.Error].
func (itemError) RedisError() {}

// answers sends calls that carry items, and returns the reply to each item. Its words are
// gone with the next one's.
func (p *pool) answers(ctx context.Context, calls []call, confirm *redis.IntCmd) iter.Seq[reply] {
	replies := p.send(ctx, calls, confirm)
	return func(yield func(reply) bool) {
		var words []string
		for i, r := range replies {
			for n := range calls[i].items {
				one := r
				if r.err == nil {
					if text, ok := r.items[n].(string); ok && strings.HasPrefix(text, "-") {
						one = reply{err: itemError(text[1:])}
					} else {
						one = texts(words[:0], r.items[n])
						words = one.words
					}
					if one.err != nil {
						one.err = p.explain(errs.Call(calls[i].name(), one.err))
					}
				}
				if !yield(one) {
					return
				}
			}
		}
	}
}

// flat appends the texts of a list and of the lists in it.
func flat(words []string, list []any) (_ []string, ok bool) {
	for _, item := range list {
		switch v := item.(type) {
		case string:
			words = append(words, v)
		case nil:
			words = append(words, "")
		case []any:
			if words, ok = flat(words, v); !ok {
				return nil, false
			}
		default:
			return nil, false
		}
	}
	return words, true
}

// one sends a single call.
func (p *pool) one(ctx context.Context, c call) ([]string, error) {
	r := p.send(ctx, []call{c}, nil)[0]
	return r.words, r.err
}

// all sends commands that only read, and returns the words of each, or the first error.
func (p *pool) all(ctx context.Context, calls []call) (words [][]string, err error) {
	if len(calls) == 0 {
		return nil, nil
	}
	for _, r := range p.send(ctx, calls, nil) {
		words, err = append(words, r.words), cmp.Or(err, r.err)
	}
	return words, err
}

// scan gives found the keys that begin with a prefix, some at a time, so that the server is
// never held up. A key may come twice.
func (p *pool) scan(ctx context.Context, prefix string, found func(*redis.Client, []string) error) error {
	client, err := p.acquire(ctx)
	if err != nil {
		return err
	}
	defer p.release()
	const some = 1000 // keys that the server looks at in one go
	for cursor := uint64(0); ; {
		keys, next, err := client.Scan(ctx, cursor, prefix+"*", some).Result()
		if err == nil && len(keys) > 0 {
			err = found(client, keys)
		}
		if cursor = next; cursor == 0 || err != nil {
			return err
		}
	}
}

// strange is the error of an answer that this version's scripts don't give.
func strange(s *script, words []string) error {
	return errs.Unknown(s.name, fmt.Errorf("%w: %.120q", errReply, strings.Join(words, " ")))
}
