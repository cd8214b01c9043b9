package rabbitmqstore

import (
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// errSkipped means that the broker may have left out recent records, so the state could lack a claim.
// The session ends before it applies a later record, and the next session requests the records again.
var errSkipped = errors.New("the broker skipped records of the log")

// checkSkipped returns errSkipped if recent records may be missing before the message at offset.
func (l *link) checkSkipped(s *session, offset int64, body []byte) error {
	if l.last.known {
		return l.checkGap(s, offset, body)
	}
	return l.checkStart(s, offset, body)
}

// checkStart verifies that the first message that is read leaves out none of the memory window. The
// node converts an interval to an offset with its own clock, so it starts too late if that clock is
// ahead.
func (l *link) checkStart(s *session, offset int64, body []byte) error {
	// The broker attaches a consumer at the end of an idle log, but also while it opens a new segment.
	// Only another attempt can distinguish the two cases. That attempt succeeds on an idle log too,
	// because the message that was just delivered is within its interval.
	if s.newest >= 0 && offset > s.newest {
		return errSkipped
	}
	if offset <= s.oldest || l.isOld(body) {
		return nil
	}

	// A start at a recent message is correct if the log was idle before that message. The previous
	// message is two offsets back if a segment begins in between.
	for _, from := range []int64{offset - 1, offset - 2} {
		at, previous, err := s.peekAt(l.name, max(from, 0))
		if err != nil {
			return err
		}
		if at >= offset {
			continue
		}
		if l.isOld(previous) {
			return nil
		}
		break
	}
	return errSkipped
}

// checkGap verifies that the log has no message between the last one that was read and the one at
// offset. The broker can leave out messages when it moves a consumer to a replica that was deleted
// and added again. A healthy log has gaps too, because the broker's own bookkeeping takes an offset
// in each segment, so checkGap requests the missing offset.
func (l *link) checkGap(s *session, offset int64, body []byte) error {
	expected := l.last.offset + 1
	if offset <= expected {
		return nil
	}
	if offset <= s.newest && l.isOld(body) { // a request for each old segment would slow down the start
		return nil
	}

	at, _, err := s.peekAt(l.name, expected)
	if err != nil {
		return err
	}
	if at != offset {
		return fmt.Errorf("%w between offsets %d and %d", errSkipped, l.last.offset, offset)
	}
	return nil
}

// isOld reports whether body is a record that was sent before the memory window.
func (l *link) isOld(body []byte) bool {
	r, err := decode(body)
	return err == nil && time.Since(time.UnixMilli(r.SentAt)) > l.set.slotTTL
}

// peekAt returns the first message at or after the offset from, which must not be beyond the log's
// last message.
func (s *session) peekAt(log string, from int64) (offset int64, body []byte, err error) {
	found, err := s.peek(log, from, 1)
	if err != nil {
		_ = wait.For(s.life, time.Second) // if the connection is lost, wait for the cause, which watch reports
		return 0, nil, err
	}
	if len(found) == 0 {
		return 0, nil, fmt.Errorf("%w: a request for offset %d returned no message", errSkipped, from)
	}

	offset, _ = offsetOf(&found[0])
	return offset, found[0].Body, nil
}
