package rabbitmqstore

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// segmentBytes is the size of the log's files. The broker drops whole files, and
// only when it begins a new one: a quiet log is never shortened.
const segmentBytes = 16 << 20

// logArgs are the arguments of the log's declaration.
func logArgs(keep time.Duration) amqp.Table {
	return amqp.Table{
		// Explicit, for the vhost's default may be another one.
		"x-queue-type":                    "stream",
		"x-max-age":                       strconv.Itoa(int(keep.Seconds())) + "s",
		"x-stream-max-segment-size-bytes": int64(segmentBytes),
	}
}

// RabbitMQ 4.0 names ages as they were declared, 4.3 in milliseconds.
var otherAge = regexp.MustCompile(`inequivalent arg 'x-max-age' .* current is '(\d+)([smhDMY]?)'`)

var ageUnits = map[string]time.Duration{
	"": time.Millisecond, "s": time.Second, "m": time.Minute, "h": time.Hour,
	"D": 24 * time.Hour, "M": 30 * 24 * time.Hour, "Y": 365 * 24 * time.Hour,
}

// declaredAge reads from a refused declaration how far back the log that is
// there is kept. ok is false if that is not why it was refused.
func declaredAge(err error) (age time.Duration, ok bool) {
	m := otherAge.FindStringSubmatch(replyOf(err).Reason)
	if m == nil || replyOf(err).Code != amqp.PreconditionFailed {
		return 0, false
	}
	n, err := strconv.ParseInt(m[1], 10, 64)
	if err != nil || n > int64(100*ageUnits["Y"]/ageUnits[m[2]]) {
		return 0, false
	}
	return time.Duration(n) * ageUnits[m[2]], true
}

// judgeAge says what to do with a log that is kept for another time than this
// configuration asks for: warn if it carries the memory, refuse if not.
func judgeAge(age time.Duration, set settings, queue string) (warning string, err error) {
	least := 2*set.slotTTL + set.spare
	if age < least {
		return "", fmt.Errorf("%w: rabbitmq: the log %q was made to be kept for %v, and slotTtl %v needs %v (twice and a minute); lower slotTtl, choose another namespace, or stop all instances and delete the queue, which forgets its claims",
			store.ErrInvalid, queue, store.FormatDuration(age), store.FormatDuration(set.slotTTL), store.FormatDuration(least))
	}
	return fmt.Sprintf("the log %s was made to be kept for %v, not for the %v that historyTtl and slotTtl ask for; history follows the log. It can be changed only by deleting the queue while all instances are stopped", queue, store.FormatDuration(age), store.FormatDuration(set.keep())), nil
}

// describe says what is true of a log. A warning that the broker could answer
// better is there always: policies can't be seen by a client.
func describe(set settings, product, queue string, kept time.Duration, warnings []string) store.Description {
	window := set.slotTTL
	if !set.create { // the log may be one that an instance with these options would be refused
		window = max(time.Millisecond, min(window, (kept-set.spare)/2))
	}
	d := store.Description{
		Kind: store.KindClaimOnly, Memory: store.Memory{Window: window}, Clock: store.ClockNone,
		History: true, Product: product, Format: Format,
		Warnings: slices.Clone(warnings),
		Settings: []store.Setting{
			{Name: "broker", Value: addresses(set.nodes)},
			{Name: "vhost", Value: set.nodes[0].vhost},
			{Name: "namespace", Value: set.namespace},
			{Name: "queue", Value: queue},
			{Name: "slotTtl", Value: store.FormatDuration(set.slotTTL)},
			{Name: "x-max-age", Value: store.FormatDuration(kept)},
			{Name: "callTimeout", Value: store.FormatDuration(set.callTimeout)},
		},
	}
	d.Warnings = append(d.Warnings,
		"a policy (max-age, max-length-bytes) that matches the queue "+queue+" shortens its memory, and a client can't see policies while the log is whole; let none match it")
	if len(set.nodes) < 3 {
		d.Warnings = append(d.Warnings, "RabbitMQ acknowledges before the data are forced to the disk: a power loss on a single node can forget the last claims; use three nodes")
	}
	if old := older(product); old != "" {
		d.Warnings = append(d.Warnings, old)
	}
	if set.nodes[0].tls != nil && set.nodes[0].tls.InsecureSkipVerify {
		d.Warnings = append(d.Warnings, "insecureSkipVerify is set: the broker's certificate is not checked; name its authority by caFile instead")
	}
	return d
}

// older warns of a broker that this plugin was never tried on. One that does not
// tell its version is not warned of.
func older(product string) string {
	const oldest = "4.0"
	version, ok := strings.CutPrefix(product, "RabbitMQ ")
	if old, _ := backend.Older(version, oldest); !ok || !old {
		return ""
	}
	return fmt.Sprintf("the broker is %.60q, and this plugin is tested on RabbitMQ %s and newer; renew the broker", product, oldest)
}
