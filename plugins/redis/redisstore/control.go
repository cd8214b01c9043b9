package redisstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
)

// GetControl reads control records from the primary, in a single round trip. Only strategy lease
// keeps control records, and a listing requires permission to run SCAN.
func (b *Backend) GetControl(ctx context.Context, q store.GetControlRequest) (store.GetControlAnswer, error) {
	if b.strategy.getControl == nil {
		return store.GetControlAnswer{}, store.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	if len(q.Keys) == 0 {
		return b.listControl(ctx, q)
	}
	return b.readControl(ctx, q.Keys)
}

// readControl reads records by key. A small read uses the pool for updates, because a handler may
// be waiting for the result and should not also wait for a burst of claims. A large read uses the
// pool for claims, because it would delay heartbeats.
func (b *Backend) readControl(ctx context.Context, keys []string) (store.GetControlAnswer, error) {
	stored := slices.Compact(slices.Sorted(slices.Values(keys)))
	for i, key := range stored {
		stored[i] = b.keys.control(key)
	}
	p := b.pools.updates
	if len(stored) > itemsPerCall {
		p = b.pools.claims
	}
	words, err := p.sendOne(ctx, scriptCall(b.strategy.getControl, stored))
	if err != nil {
		return store.GetControlAnswer{}, b.controlError(err)
	}
	d := decoder{words: words}
	answer := store.GetControlAnswer{Now: d.number(), Records: d.controlRecords(b.keys)}
	if d.err != nil {
		return store.GetControlAnswer{}, unexpectedReply(b.strategy.getControl, words)
	}
	return answer, nil
}

// listControl returns one page of a listing: either records that did not fit on earlier pages, or
// the result of the next step of the scan.
func (b *Backend) listControl(ctx context.Context, q store.GetControlRequest) (answer store.GetControlAnswer, err error) {
	page, err := parseControlPage(q.Page)
	if err != nil {
		return store.GetControlAnswer{}, err
	}
	if n := min(len(page.pending), q.Limit); n > 0 {
		answer, err = b.readControl(ctx, page.pending[:n])
		page.pending = page.pending[n:]
	} else {
		answer, page, err = b.scanControl(ctx, q, page)
	}
	if err != nil {
		return store.GetControlAnswer{}, err
	}
	answer.Next = page.token()
	return answer, nil
}

// scanControl continues the scan at page. It returns up to q.Limit records and the next position.
func (b *Backend) scanControl(ctx context.Context, q store.GetControlRequest, page controlPage) (store.GetControlAnswer, controlPage, error) {
	c := scriptCall(b.strategy.listControl, []string{b.keys.meta()}, b.keys.control(q.Prefix)+"*", q.Limit, page.server, page.cursor)
	words, err := b.pools.claims.sendOne(ctx, c)
	if refusalOf(err).prefix == "NOPERM" && strings.Contains(err.Error(), "may not run SCAN") {
		return store.GetControlAnswer{}, page, b.controlUnsupported(&b.warnedListControl, err, b.settings.aclCommand()+" +scan")
	} else if err != nil {
		return store.GetControlAnswer{}, page, b.controlError(err)
	}
	d := decoder{words: words}
	now, next, records := d.number(), controlPage{server: d.text(), cursor: d.text()}, d.controlRecords(b.keys)
	if d.err != nil {
		return store.GetControlAnswer{}, page, unexpectedReply(c.script, words)
	}
	n := min(len(records), q.Limit)
	for _, r := range records[n:] {
		next.pending = append(next.pending, r.Key)
	}
	return store.GetControlAnswer{Records: records[:n], Now: now}, next, nil
}

// controlRecords reads the remaining words as records. It skips keys that the plugin cannot have
// written, which a scan may find.
func (d *decoder) controlRecords(keys keyspace) (records []store.ControlRecord) {
	for d.more() {
		stored, version, value := d.text(), d.number(), d.text()
		if key, err := unescape(strings.TrimPrefix(stored, keys.control(""))); err == nil && key != "" && keys.control(key) == stored {
			records = append(records, store.ControlRecord{Key: key, Version: version, Value: value})
		}
	}
	return records
}

// PutControl writes control records in a single round trip. Like a claim, it waits for waitReplicas.
func (b *Backend) PutControl(ctx context.Context, q store.PutControlRequest) (store.PutControlAnswer, error) {
	if b.strategy.putControl == nil {
		return store.PutControlAnswer{}, store.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	keys, args := make([]string, 0, len(q.Records)), make([]any, 0, 3*len(q.Records))
	for _, r := range q.Records {
		keys, args = append(keys, b.keys.control(r.Key)), append(args, r.Version, r.Version+1, r.Value)
	}
	confirm := b.waiter.newCommand(ctx)
	reply := b.pools.claims.send(ctx, []call{scriptCall(b.strategy.putControl, keys, args...)}, confirm)[0]
	if reply.err != nil {
		return store.PutControlAnswer{}, b.controlError(reply.err)
	}
	d := decoder{words: reply.words}
	answer := store.PutControlAnswer{Now: d.number(), Written: make([]bool, len(q.Records))}
	for i := range answer.Written {
		answer.Written[i] = d.number() == 1
	}
	if d.err != nil {
		return store.PutControlAnswer{}, unexpectedReply(b.strategy.putControl, reply.words)
	}
	if confirm != nil && slices.Contains(answer.Written, true) {
		b.waiter.reportControl(confirm)
	}
	return answer, nil
}

// controlError converts a NOPERM error to [store.ErrUnsupported], so that callers continue without
// control records instead of assuming an outage. It returns other errors unchanged.
func (b *Backend) controlError(err error) error {
	if refusalOf(err).prefix != "NOPERM" {
		return err
	}
	service := b.settings
	service.create = service.create || strings.Contains(err.Error(), "may not run HSET")
	return b.controlUnsupported(&b.warnedControl, err, service.aclCommand())
}

// controlUnsupported returns [store.ErrUnsupported] with the ACL command that grants the missing
// permission. It logs a warning the first time.
func (b *Backend) controlUnsupported(warned *sync.Once, err error, grant string) error {
	if reply, ok := errors.AsType[redis.Error](err); ok {
		err = reply
	}
	warned.Do(func() {
		b.log.Warn("the Redis user lacks a permission for control records; features that need it are disabled", "error", err, "grant", grant)
	})
	// Use %v, not %w, because the error must match no other class.
	return fmt.Errorf("%w: redis: missing permission for control records (%v); grant it with %s", store.ErrUnsupported, err, grant)
}

// controlPage is the position of a listing. The zero value is the start.
type controlPage struct {
	server  string   // replication ID of the server that returned cursor
	cursor  string   // the cursor of SCAN; "0" when the scan is complete
	pending []string // keys that the scan has found, but that did not fit on a page
}

// token returns the page token, which is empty at the end of the listing.
func (p controlPage) token() string {
	if p.cursor == "0" && len(p.pending) == 0 {
		return ""
	}
	words := []string{p.server, p.cursor}
	for _, key := range p.pending {
		words = append(words, escape(key, plainInWord))
	}
	return strings.Join(words, " ")
}

// parseControlPage is the inverse of token, except that the empty token is the start of a listing.
func parseControlPage(token string) (controlPage, error) {
	if token == "" {
		return controlPage{}, nil
	}
	d := decoder{words: strings.Split(token, " ")}
	p := controlPage{server: d.text(), cursor: d.text()}
	for d.more() {
		p.pending = append(p.pending, d.name())
	}
	if _, err := strconv.ParseUint(p.cursor, 10, 64); err != nil || d.err != nil {
		return controlPage{}, &store.InvalidError{Field: "page", Value: fmt.Sprintf("%.60q", token), Rule: "empty, or Next of the previous page"}
	}
	return p, nil
}
