package upgradetest

import (
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

// natsServerConfig defines a user with the permissions that the documentation requires
// to create the streams and to run jobs with the lease strategy.
const natsServerConfig = `
jetstream: {store_dir: /data}
authorization: {users: [{user: app, password: upgrade, permissions: {
	subscribe: "_INBOX.>"
	publish: [
		"$JS.API.STREAM.NAMES"
		"$JS.API.STREAM.CREATE.anarchon_invoices_lease"
		"$JS.API.STREAM.INFO.anarchon_invoices_lease"
		"$JS.API.STREAM.MSG.GET.anarchon_invoices_lease"
		"$JS.API.STREAM.PURGE.anarchon_invoices_lease"
		"anarchon.invoices.>"
	]
}}]}
`

// natsConfig starts a server and returns the configuration of its restricted user.
func natsConfig(t *testing.T) map[string]any {
	spec := containertest.NATS("-c", "/nats.conf")
	spec.Files = map[string]string{"/nats.conf": natsServerConfig}
	c := start(t, spec)
	return map[string]any{"url": "nats://" + c.Addr(), "user": "app", "password": "upgrade", "strategy": "lease"}
}
