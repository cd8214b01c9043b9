package rabbitmqstore

import (
	"fmt"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
)

// quiet is how long a peek waits for a message before it takes a log that was
// there already for empty. Such a log was made by one who has not written his
// first mark yet, or died before; in any other the broker delivers within
// milliseconds.
const quiet = 2 * time.Second

// mostPeeked is how many messages one peek may bring.
const mostPeeked = 1000

// look refuses a log of a newer format before anything is written to it, and one
// that does not reach back as far as it must.
func (l *link) look(s *session) error {
	// The offset "last" is the beginning of what was stored together last.
	newest, err := s.peek(l.name, "last", mostPeeked)
	if err != nil {
		return err
	}
	if len(newest) == 0 {
		return nil // or it does not answer: that is found out later
	}
	for _, d := range newest {
		if r, err := decode(d.Body); err == nil && r.Format > Format {
			return newerFormat(l.name, r.Format)
		}
		s.newest, _ = d.Headers["x-stream-offset"].(int64)
	}
	if l.last.known {
		return nil
	}
	oldest, err := s.peek(l.name, "first", 1)
	if err != nil || len(oldest) == 0 {
		return err
	}
	return judgeReach(&oldest[0], time.Now(), l.set.slotTTL, l.name)
}

func newerFormat(queue string, format int) error {
	return fmt.Errorf("%w: rabbitmq: the log %s has records of format %d, this plugin writes format %d", store.ErrStoreFormat, queue, format, Format)
}

// judgeReach finds a log that was shortened below the memory, which its own age
// never does. The writer's clock is good enough for that: the log is kept for
// much longer.
func judgeReach(oldest *amqp.Delivery, now time.Time, memory time.Duration, queue string) error {
	offset, _ := oldest.Headers["x-stream-offset"].(int64)
	r, err := decode(oldest.Body)
	if offset == 0 || err != nil {
		return nil
	}
	if reach := now.Sub(time.UnixMilli(r.SentAt)); reach < memory {
		return fmt.Errorf("%w: the log %s reaches back only %v, and its memory must be %v: a policy shortens it (see max-age and max-length-bytes of the policies that match the queue); slots that were granted are forgotten. Remove the policy for this queue, and start again after %v",
			store.ErrNotApplied, queue, store.FormatDuration(reach.Round(time.Second)), store.FormatDuration(memory), store.FormatDuration((memory - reach).Round(time.Second)))
	}
	return nil
}

// watchReach looks at the log from time to time, until the session ends. The broker may
// take any time to answer, so nothing else waits for it.
func (l *link) watchReach(s *session) {
	for sleep(s.life, l.markEvery()) {
		l.checkReach(s)
	}
}

// checkReach warns if the log is being shortened while it is used: those who read it go on
// remembering, and the next instance can't start.
func (l *link) checkReach(s *session) {
	oldest, err := s.peek(l.name, "first", 1)
	if err == nil && len(oldest) > 0 && judgeReach(&oldest[0], time.Now(), l.set.slotTTL, l.name) != nil {
		l.warn("the log " + l.name + " does not reach back for slotTtl: a policy shortens it (see max-age and max-length-bytes of the policies that match the queue). No other instance can start, and when this one ends, slots are forgotten; remove the policy for this queue")
	}
}

// peek reads what the broker delivers at once from an offset of the log on, up to
// so many messages; none if there is none.
func (s *session) peek(log string, from any, most int) (found []amqp.Delivery, err error) {
	err = s.onChannel(func(ch *amqp.Channel) error {
		if err := ch.Qos(most, 0, false); err != nil {
			return err
		}
		const tag = "peek"
		deliveries, err := ch.Consume(log, tag, false, false, false, false, amqp.Table{"x-stream-offset": from})
		if err != nil {
			return err
		}
		select {
		case d, ok := <-deliveries:
			if !ok {
				return amqp.ErrClosed
			}
			found = append(found, d)
		case <-time.After(quiet):
			return nil
		}
		// What was stored together is delivered together, before the answer to this.
		if err := ch.Cancel(tag, false); err != nil {
			return err
		}
		for d := range deliveries {
			found = append(found, d)
		}
		return nil
	})
	return found, err
}
