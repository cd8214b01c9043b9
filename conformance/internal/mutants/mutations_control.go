package mutants

import (
	"bytes"
	"cmp"
	"encoding/json"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// controlMutants have bugs in their control records.
var controlMutants = []mutantSpec{
	{
		name:        "control-upsert",
		description: "a control record is written regardless of its version",
		kinds:       lease,
		breaks:      "R-CONTROL-1",
		check:       "control/versions",
		mutate:      instead(overwrite),
	},
	{
		name:        "control-newer-version",
		description: "a write with a version above the stored version is accepted",
		kinds:       lease,
		breaks:      "R-CONTROL-1",
		check:       "control/versions",
		mutate: before(changeRecords(func(c *putControl, r *store.ControlRecord) {
			r.Version = min(r.Version, c.versionOf(r.Key))
		})),
	},
	{
		name:        "control-read-then-write",
		description: "the version is compared in one step, and the record is written in another",
		kinds:       lease,
		breaks:      "R-CONTROL-1",
		check:       "control/one-winner",
		mutate: instead(func(c *putControl) {
			if slices.ContainsFunc(c.req.Records, c.conflicts) {
				c.send()
				return
			}

			time.Sleep(time.Millisecond)
			overwrite(c)
		}),
	},
	{
		name:        "control-all-or-nothing",
		description: "one conflict rolls back all writes of the batch",
		kinds:       lease,
		breaks:      "R-CONTROL-2",
		check:       "control/versions",
		mutate: instead(func(c *putControl) {
			if slices.ContainsFunc(c.req.Records, c.conflicts) {
				c.answer = store.PutControlAnswer{Written: make([]bool, len(c.req.Records)), Now: time.Now().UnixMilli()}
			} else {
				c.send()
			}
		}),
	},
	{
		name:        "control-sorted-results",
		description: "the results of a batch are in key order",
		kinds:       lease,
		breaks:      "R-CONTROL-2",
		check:       "control/versions",
		mutate: before(func(c *putControl) {
			c.req.Records = slices.SortedFunc(slices.Values(c.req.Records), func(a, b store.ControlRecord) int {
				return cmp.Compare(a.Key, b.Key)
			})
		}),
	},
	{
		name:        "control-empty-without-time",
		description: "a read that finds no control record does not carry the store's time",
		kinds:       lease,
		breaks:      "R-DESCRIBE-2",
		check:       "control/versions",
		mutate: after(func(c *getControl) {
			if len(c.answer.Records) == 0 {
				c.answer.Now = 0
			}
		}),
	},

	{
		name:        "control-cached",
		description: "each process caches the control records that it has read",
		kinds:       lease,
		breaks:      "R-CONTROL-3",
		check:       "control/visible",
		mutate: func(r *rig) {
			cache := map[*process][]store.ControlRecord{}
			r.with(after(func(c *getControl) {
				if cache[c.by] == nil {
					cache[c.by] = c.answer.Records
				}
				c.answer.Records = cache[c.by]
			}))
		},
	},
	{
		name:        "control-lost-at-restart",
		description: "control records are lost when the server restarts",
		kinds:       lease,
		breaks:      "R-CONTROL-3",
		check:       "control/restart",
		mutate:      func(r *rig) { r.Crash = separateControl(r) },
	},

	{
		name:        "control-keys-fold-case",
		description: "the keys of control records are compared without regard to case",
		kinds:       lease,
		breaks:      "R-CONTROL-4",
		check:       "control/exact",
		mutate:      controlKeysCollide(strings.ToLower),
	},
	{
		name:        "control-keys-padded",
		description: "trailing spaces in the key of a control record are ignored",
		kinds:       lease,
		breaks:      "R-CONTROL-4",
		check:       "control/exact",
		mutate:      controlKeysCollide(func(key string) string { return strings.TrimRight(key, " ") }),
	},
	{
		name:        "control-keys-end-at-nul",
		description: "the key of a control record ends at its first NUL",
		kinds:       lease,
		breaks:      "R-CONTROL-4",
		check:       "control/exact",
		mutate:      controlKeysCollide(func(key string) string { return strings.Split(key, "\x00")[0] }),
	},
	{
		name:        "control-keys-truncated",
		description: "the key of a control record is truncated to 219 bytes",
		kinds:       lease,
		breaks:      "R-CONTROL-4",
		check:       "control/exact",
		mutate:      controlKeysCollide(func(key string) string { return truncate(key, store.MaxControlKey-1) }),
	},
	{
		name:        "control-json-column",
		description: "the value of a control record is stored without its white space",
		kinds:       lease,
		breaks:      "R-CONTROL-4",
		check:       "control/exact",
		mutate: before(changeRecords(func(_ *putControl, r *store.ControlRecord) {
			var compact bytes.Buffer
			if json.Compact(&compact, []byte(r.Value)) == nil {
				r.Value = compact.String()
			}
		})),
	},
	{
		name:        "control-values-truncated",
		description: "the value of a control record is truncated to 32 KiB",
		kinds:       lease,
		breaks:      "R-CONTROL-4",
		check:       "control/largest",
		mutate: after(func(c *getControl) {
			for i, r := range c.answer.Records {
				c.answer.Records[i].Value = truncate(r.Value, 32<<10)
			}
		}),
	},
	{
		name:        "control-few-keys",
		description: "a read of control records uses only the first thousand keys",
		kinds:       lease,
		breaks:      "R-CONTROL-4",
		check:       "control/largest",
		mutate:      before(func(c *getControl) { c.req.Keys = first(1000, c.req.Keys) }),
	},
	{
		name:        "control-list-at-most-1000",
		description: "a listing of control records has a limit of a thousand rows",
		kinds:       lease,
		breaks:      "R-CONTROL-5",
		check:       "control/largest",
		mutate: after(func(c *getControl) {
			if len(c.req.Keys) == 0 {
				c.answer.Records = first(1000, c.answer.Records)
			}
		}),
	},

	{
		name:        "control-one-page",
		description: "a listing of control records never returns a next page",
		kinds:       lease,
		breaks:      "R-CONTROL-5",
		check:       "control/list",
		mutate:      after(func(c *getControl) { c.answer.Next = "" }),
	},
	{
		name:        "control-page-ignored",
		description: "a listing of control records always returns the first page",
		kinds:       lease,
		breaks:      "R-CONTROL-5",
		check:       "control/list",
		mutate:      before(func(c *getControl) { c.req.Page = "" }),
	},
	{
		name:        "control-prefix-is-pattern",
		description: "the prefix of a listing is used as a glob pattern",
		kinds:       lease,
		breaks:      "R-CONTROL-5",
		check:       "control/list",
		mutate: instead(func(c *getControl) {
			pattern := strings.ReplaceAll(c.req.Prefix, "/", "|") + "*" // in path.Match, * does not match a slash
			c.req.Prefix = ""
			c.send()

			c.answer.Records = slices.DeleteFunc(c.answer.Records, func(r store.ControlRecord) bool {
				matches, _ := path.Match(pattern, strings.ReplaceAll(r.Key, "/", "|"))
				return !matches
			})
		}),
	},

	{
		name:        "control-without-namespace",
		description: "all namespaces share their control records",
		kinds:       lease,
		breaks:      "R-NAME-2",
		check:       "control/isolated",
		mutate:      func(r *rig) { separateControl(r) },
	},
	{
		name:        "control-creates-jobs",
		description: "writing a control record creates a job of the same name",
		kinds:       lease,
		breaks:      "R-CONTROL-6",
		check:       "control/isolated",
		mutate: after(func(c *putControl) {
			store.SetPause(c.ctx, c.good, store.PauseRequest{Job: c.req.Records[0].Key, Until: c.answer.Now + 1, By: "nobody"})
		}),
	},
	{
		name:        "control-not-removed",
		description: "removing a namespace leaves its control records",
		kinds:       lease,
		breaks:      "R-REMOVE-1",
		check:       "remove/namespace",
		mutate:      func(r *rig) { separateControl(r) },
	},

	{
		name:        "control-validated-late",
		description: "the records that precede an invalid record are written",
		kinds:       lease,
		breaks:      "R-ERROR-1",
		check:       "control/invalid",
		mutate: before(func(c *putControl) {
			if c.req.Validate() != nil {
				store.PutControl(c.ctx, c.good, store.PutControlRequest{Records: first(1, c.req.Records)})
			}
		}),
	},
	{
		name:        "control-closed-not-applied",
		description: "a write of control records whose connection was closed is reported as not applied",
		kinds:       lease,
		breaks:      "R-ERROR-3",
		check:       "link/closed",
		mutate:      inPlugin(after(func(c *putControl) { closedNotApplied(c) })),
	},
	{
		name:        "control-resent",
		description: "a write of control records is resent after its connection was closed, and conflicts with its first copy",
		kinds:       lease,
		breaks:      "R-ERROR-3",
		check:       "link/closed",
		mutate: inPlugin(instead(func(c *putControl) {
			c.send()
			if c.err != nil && c.ctx.Err() == nil {
				c.send()
			}
		})),
	},

	{
		name:        "control-read-only",
		description: "GetControl is implemented, but PutControl is not",
		kinds:       lease,
		breaks:      "R-CONTROL-7",
		check:       "control/unsupported",
		mutate:      instead(func(c *putControl) { c.fail(store.ErrUnsupported, "PutControl") }),
	},
	{
		name:        "control-always-empty",
		description: "a backend without control records returns an empty response to GetControl",
		kinds:       claimOnly,
		breaks:      "R-CONTROL-7",
		check:       "control/unsupported",
		mutate:      instead(func(*getControl) {}),
	},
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

	useStoredVersions := changeRecords(func(c *putControl, r *store.ControlRecord) { r.Version = c.versionOf(r.Key) })
	useStoredVersions(c)
	c.send()
}

// controlKeysCollide makes a write conflict with an earlier write of the batch if fold maps their
// keys to the same string.
func controlKeysCollide(fold func(key string) string) mutation {
	return after(func(c *putControl) {
		seen := map[string]bool{}
		for i, written := range c.answer.Written {
			key := fold(c.req.Records[i].Key)
			c.answer.Written[i] = written && !seen[key]
			seen[key] = true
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
	r.with(before(func(c *getControl) { c.good = current() }))
	r.with(before(func(c *putControl) { c.good = current() }))
	return empty
}
