package storeflags

import (
	"fmt"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// The texts are those of the NATS plugin of 0.11.
func TestIsMissingStoreWithReleasedPlugin(t *testing.T) {
	const noResponders = "a missing stream is created again unless create=false: nats: no responders available for request"
	for _, c := range []struct {
		class error
		text  string
		want  bool
	}{
		{store.ErrNotApplied, "there is no stream anarchon_shop_claims, and create=false prevents creating it", true},
		{store.ErrNotApplied, "there is no stream anarchon_shop_history_lease, and create=false prevents creating it", true},
		{store.ErrNotApplied, "there is no stream anarchon_shop_history, and create=false prevents creating it", false},
		{store.ErrUnavailable, noResponders, false},
		{store.ErrNotApplied, noResponders, false},
		{store.ErrUnknown, "the stream is gone; it is created again unless create=false", false},
	} {
		err := fmt.Errorf("%w: nats: %s", c.class, c.text)
		if got := IsMissingStore(err); got != c.want {
			t.Errorf("IsMissingStore(%q) = %t, want %t", err, got, c.want)
		}
	}
}
