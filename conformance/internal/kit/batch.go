package kit

import "github.com/anarchon-go/anarchon/core/store"

// Batches returns the functions that send many requests in one call, or the zero value if the
// process has none. Their calls are not recorded for the failure report.
func (c *Client) Batches() store.Batches {
	if b, ok := c.process.(store.Batcher); ok {
		return b.Batches()
	}
	return store.Batches{}
}
