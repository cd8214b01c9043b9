package telemetry

import (
	"slices"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// Attach returns the arguments of [core.New] with the telemetry hooks installed:
//
//	s, err := core.New(tel.Attach(plugin, core.Options{}))
//
// The listener in opts.OnEvent still receives every event. The middleware in opts.Middleware runs
// inside the span of the run.
//
// Call Attach once per scheduler. From then on, [Telemetry.OnEvent], [Telemetry.Store] and
// [Telemetry.Handler] record nothing, so code that still uses them does not count twice.
// [Telemetry.OnPluginEvent], [Telemetry.Seed] and [Telemetry.Watch] are not affected.
func (t *Telemetry) Attach(s store.Store, opts core.Options) (store.Store, core.Options) {
	t.attached.Store(true)
	opts = t.withHooks(opts)

	if s == nil {
		return nil, opts // let core.New report the nil store
	}
	return wrap.Observe(s, newStoreObserver(t).onResponse), opts
}

// AttachUnshared returns the options of a scheduler of package core/unshared with the telemetry hooks
// installed. One Telemetry can serve that scheduler beside a shared one, if their jobs have different
// names:
//
//	local, err := unshared.New(tel.AttachUnshared(core.Options{}))
//	go tel.Watch(ctx, local)
//
// Calls to the store in memory are not recorded, so the metrics of store calls, claims and lease
// margins still describe only the shared store. Do not also wrap the handlers in [Telemetry.Handler],
// or pass the options that [Telemetry.Attach] has returned, because each run would count twice.
//
// The history of these jobs ends with the process, so a restart ends a job's alert until it fails again.
func (t *Telemetry) AttachUnshared(opts core.Options) core.Options { return t.withHooks(opts) }

func (t *Telemetry) withHooks(opts core.Options) core.Options {
	opts.OnEvent = core.CombineListeners(t.recordEvent, opts.OnEvent)
	opts.Middleware = slices.Concat([]func(core.Handler) core.Handler{t.traceHandler}, opts.Middleware)
	return opts
}
