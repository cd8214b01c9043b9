package natsstore

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/advice"
)

// TestAdvice passes an advised command through a shell, as it appears in a log. The tests lack the
// program nats, so the test applies the arguments itself.
func TestAdvice(t *testing.T) {
	url := ownServer(t, "jetstream: {domain: hub}").url
	o := options(t)
	o["url"] = url
	o["domain"] = "hub"
	o["streamPrefix"] = "cron"
	open(t, o)

	// A longer window than the stream's is refused, with the command that edits the stream.
	o["duplicateWindow"] = "10m"
	_, err := tryOpen(t, o)

	out, err := exec.Command("sh", "-c", `nats() { printf '%s\n' "$@"; }; `+advice.Copy(t, err, "nats stream edit")).Output()
	args := strings.Split(strings.TrimSpace(string(out)), "\n")
	if err != nil || len(args) != 5 || args[4] != "--js-domain=hub" {
		t.Fatalf("the arguments are %q, %v; want stream, edit, the name, the age and the domain", args, err)
	}

	stream, ageFlag := args[2], args[3]
	age, err := time.ParseDuration(strings.TrimPrefix(ageFlag, "--max-age="))
	if err != nil {
		t.Fatal(err)
	}
	editStream(t, admin(t, url), stream, func(c *jetstream.StreamConfig) { c.MaxAge = age })
	mustClaim(t, open(t, o), dueClaim("j", "a"), store.VerdictWon)
}
