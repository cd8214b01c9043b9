package rabbitmqstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/advice"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// TestAdvice runs each advised command in a shell, as it appears in a log.
func TestAdvice(t *testing.T) {
	tier.Nightly(t, "each rabbitmqctl starts an Erlang VM")
	c := broker(t)
	user, vhost := unique("billing app"), unique("my shop")
	ctl(t, c, "add_user", user, "s3cret")
	o := fresh(t, urlOf(c)).with("username", user).with("password", "s3cret").with("vhost", vhost)
	follow := func(err error, start string) {
		t.Helper()
		if _, err := c.Exec(t.Context(), "sh", "-c", advice.Copy(t, err, start)); err != nil {
			testerr.Fatal(t, err)
		}
	}
	startError := func() error {
		_, _, err := configure(t, o)
		return err
	}

	// The vhost is missing, and then the user's permissions in it.
	follow(startError(), "rabbitmqctl add_vhost")
	follow(startError(), "rabbitmqctl set_permissions")
	b := open(t, o)
	mustClaim(t, b, claimOf("j", 1), store.VerdictWon)
	b.Close(t.Context())

	// Without permissions, Remove advises how to delete the queue.
	ctl(t, c, "set_permissions", "-p", vhost, user, "", "", "")
	follow(new(rabbitBackend).Remove(t.Context(), backendtest.Config(t, Info(), o)), "rabbitmqctl delete_queue")
	follow(startError(), "rabbitmqctl set_permissions")
	mustClaim(t, open(t, o), claimOf("j", 1), store.VerdictWon) // the earlier claim was deleted
}
