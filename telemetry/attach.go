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
	opts.OnEvent = core.CombineListeners(t.recordEvent, opts.OnEvent)
	opts.Middleware = slices.Concat([]func(core.Handler) core.Handler{t.traceHandler}, opts.Middleware)

	if s == nil {
		return nil, opts // let core.New report the nil store
	}
	return wrap.Observe(s, newStoreObserver(t).onResponse), opts
}
