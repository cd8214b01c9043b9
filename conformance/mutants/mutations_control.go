package mutants

import (
	"bytes"
	"cmp"
	"encoding/json"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

// controlMutants have bugs in their control records.
var controlMutants = []mutantSpec{
	{"control-upsert", "a control record is written regardless of its version", lease, "R-CONTROL-1", "control/versions",
		instead(overwrite)},
	{"control-newer-version", "a write with a version above the stored version is accepted", lease, "R-CONTROL-1", "control/versions",
		before(changeRecords(func(c *putControl, r *store.ControlRecord) { r.Version = min(r.Version, c.versionOf(r.Key)) }))},
	{"control-read-then-write", "the version is compared in one step, and the record is written in another", lease, "R-CONTROL-1", "control/one-winner",
		instead(func(c *putControl) {
			if slices.ContainsFunc(c.req.Records, c.conflicts) {
				c.send()
				return
			}
			time.Sleep(time.Millisecond)
			overwrite(c)
		})},
	{"control-all-or-nothing", "one conflict rolls back all writes of the batch", lease, "R-CONTROL-2", "control/versions",
		instead(func(c *putControl) {
			if slices.ContainsFunc(c.req.Records, c.conflicts) {
				c.answer = store.PutControlAnswer{Written: make([]bool, len(c.req.Records)), Now: time.Now().UnixMilli()}
			} else {
				c.send()
			}
		})},
	{"control-sorted-results", "the results of a batch are in key order", lease, "R-CONTROL-2", "control/versions",
		before(func(c *putControl) {
			c.req.Records = slices.SortedFunc(slices.Values(c.req.Records), func(a, b store.ControlRecord) int { return cmp.Compare(a.Key, b.Key) })
		})},
	{"control-empty-without-time", "a read that finds no control record does not carry the store's time", lease, "R-DESCRIBE-2", "control/versions",
		after(func(c *getControl) {
			if len(c.answer.Records) == 0 {
				c.answer.Now = 0
			}
		})},

	{"control-cached", "each process caches the control records that it has read", lease, "R-CONTROL-3", "control/visible",
		func(r *rig) {
			cache := map[*process][]store.ControlRecord{}
			r.with(after(func(c *getControl) {
				if cache[c.by] == nil {
					cache[c.by] = c.answer.Records
				}
				c.answer.Records = cache[c.by]
			}))
		}},
	{"control-lost-at-restart", "control records are lost when the server restarts", lease, "R-CONTROL-3", "control/restart",
		func(r *rig) { r.Crash = separateControl(r) }},

	{"control-keys-fold-case", "the keys of control records are compared without regard to case", lease, "R-CONTROL-4", "control/exact",
		controlKeysCollide(strings.ToLower)},
	{"control-keys-padded", "trailing spaces in the key of a control record are ignored", lease, "R-CONTROL-4", "control/exact",
		controlKeysCollide(func(key string) string { return strings.TrimRight(key, " ") })},
	{"control-keys-end-at-nul", "the key of a control record ends at its first NUL", lease, "R-CONTROL-4", "control/exact",
		controlKeysCollide(func(key string) string { return strings.Split(key, "\x00")[0] })},
	{"control-keys-truncated", "the key of a control record is truncated to 219 bytes", lease, "R-CONTROL-4", "control/exact",
		controlKeysCollide(func(key string) string { return truncate(key, store.MaxControlKey-1) })},
	{"control-json-column", "the value of a control record is stored without its white space", lease, "R-CONTROL-4", "control/exact",
		before(changeRecords(func(_ *putControl, r *store.ControlRecord) {
			var compact bytes.Buffer
			if json.Compact(&compact, []byte(r.Value)) == nil {
				r.Value = compact.String()
			}
		}))},
	{"control-values-truncated", "the value of a control record is truncated to 32 KiB", lease, "R-CONTROL-4", "control/largest",
		after(func(c *getControl) {
			for i, r := range c.answer.Records {
				c.answer.Records[i].Value = truncate(r.Value, 32<<10)
			}
		})},
	{"control-few-keys", "a read of control records uses only the first thousand keys", lease, "R-CONTROL-4", "control/largest",
		before(func(c *getControl) { c.req.Keys = first(1000, c.req.Keys) })},
	{"control-list-at-most-1000", "a listing of control records has a limit of a thousand rows", lease, "R-CONTROL-5", "control/largest",
		after(func(c *getControl) {
			if len(c.req.Keys) == 0 {
				c.answer.Records = first(1000, c.answer.Records)
			}
		})},

	{"control-one-page", "a listing of control records never returns a next page", lease, "R-CONTROL-5", "control/list",
		after(func(c *getControl) { c.answer.Next = "" })},
	{"control-page-ignored", "a listing of control records always returns the first page", lease, "R-CONTROL-5", "control/list",
		before(func(c *getControl) { c.req.Page = "" })},
	{"control-prefix-is-pattern", "the prefix of a listing is used as a glob pattern", lease, "R-CONTROL-5", "control/list",
		instead(func(c *getControl) {
			pattern := strings.ReplaceAll(c.req.Prefix, "/", "|") + "*" // in path.Match, * does not match a slash
			c.req.Prefix = ""
			c.send()
			c.answer.Records = slices.DeleteFunc(c.answer.Records, func(r store.ControlRecord) bool {
				matches, _ := path.Match(pattern, strings.ReplaceAll(r.Key, "/", "|"))
				return !matches
			})
		})},

	{"control-without-namespace", "all namespaces share their control records", lease, "R-NAME-2", "control/isolated",
		func(r *rig) { separateControl(r) }},
	{"control-creates-jobs", "writing a control record creates a job of the same name", lease, "R-CONTROL-6", "control/isolated",
		after(func(c *putControl) {
			store.SetPause(c.ctx, c.good, store.PauseRequest{Job: c.req.Records[0].Key, Until: c.answer.Now + 1, By: "nobody"})
		})},
	{"control-not-removed", "removing a namespace leaves its control records", lease, "R-REMOVE-1", "remove/namespace",
		func(r *rig) { separateControl(r) }},

	{"control-validated-late", "the records that precede an invalid record are written", lease, "R-ERROR-1", "control/invalid",
		before(func(c *putControl) {
			if c.req.Validate() != nil {
				store.PutControl(c.ctx, c.good, store.PutControlRequest{Records: first(1, c.req.Records)})
			}
		})},
	{"control-closed-not-applied", "a write of control records whose connection was closed is reported as not applied", lease, "R-ERROR-3", "link/closed",
		inPlugin(after(func(c *putControl) { closedNotApplied(c) }))},
	{"control-resent", "a write of control records is resent after its connection was closed, and conflicts with its first copy", lease, "R-ERROR-3", "link/closed",
		inPlugin(instead(func(c *putControl) {
			c.send()
			if c.err != nil && c.ctx.Err() == nil {
				c.send()
			}
		}))},

	{"control-read-only", "GetControl is implemented, but PutControl is not", lease, "R-CONTROL-7", "control/unsupported",
		instead(func(c *putControl) { c.fail(store.ErrUnsupported, "PutControl") })},
	{"control-always-empty", "a backend without control records returns an empty response to GetControl", claimOnly, "R-CONTROL-7", "control/unsupported",
		instead(func(*getControl) {})},
}

// record returns a control record of the underlying store, or the zero value.
func (c *call[Q, A]) record(key string) store.ControlRecord {
	a, _ := store.GetControl(c.ctx, c.good, store.GetControlRequest{Keys: []string{key}})
	if len(a.Records) == 0 {
		return store.ControlRecord{}
	}
	return a.Records[0]
}

// versionOf returns the version of a control record in the underlying store, or 0.
func (c *call[Q, A]) versionOf(key string) int64 { return c.record(key).Version }

// conflicts reports whether the underlying store has another version of the record.
func (c *call[Q, A]) conflicts(r store.ControlRecord) bool { return c.versionOf(r.Key) != r.Version }

// changeRecords returns a function that applies change to a copy of each record of a write.
func changeRecords(change func(*putControl, *store.ControlRecord)) func(*putControl) {
	return func(c *putControl) {
		c.req.Records = slices.Clone(c.req.Records)
		for i := range c.req.Records {
			change(c, &c.req.Records[i])
		}
	}
}

// overwrite writes the records regardless of their versions.
func overwrite(c *putControl) {
	c.by.rig.mu.Lock()
	defer c.by.rig.mu.Unlock()
	changeRecords(func(c *putControl, r *store.ControlRecord) { r.Version = c.versionOf(r.Key) })(c)
	c.send()
}

// controlKeysCollide makes a write conflict with an earlier write of the batch if fold maps their
// keys to the same string.
func controlKeysCollide(fold func(key string) string) mutation {
	return after(func(c *putControl) {
		seen := map[string]bool{}
		for i, written := range c.answer.Written {
			key := fold(c.req.Records[i].Key)
			c.answer.Written[i], seen[key] = written && !seen[key], true
		}
	})
}

// separateControl keeps the control records of all namespaces in one separate store. The returned
// function empties that store.
func separateControl(r *rig) (empty func()) {
	var separate store.Store
	empty = func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		separate = model.New(r.options)
	}
	current := func() store.Store {
		r.mu.Lock()
		defer r.mu.Unlock()
		return separate
	}
	empty()
	r.with(before(func(c *getControl) { c.good = current() }), before(func(c *putControl) { c.good = current() }))
	return empty
}
