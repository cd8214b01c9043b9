package natsstore

import records "github.com/anarchon-go/anarchon/storekit/record"

var _ records.SizeLimiter = (*cells)(nil)

// headerOverhead is reserved for the headers of a conditional publish, which count towards the size
// of a message. It excludes the stream's name, which one of the headers contains.
const headerOverhead = 96

// envelopeOverhead is reserved for the subject and the other fields of the response to a read.
const envelopeOverhead = 2 << 10

// MaxRecordSize returns the size in bytes of the largest record that fits in one message. Both the
// server's max_payload and the stream's max_msg_size limit it.
func (c *cells) MaxRecordSize() int {
	conn, _ := c.link.current()
	limit := conn.MaxPayload()
	if !c.isLocal() {
		// The response to a read has the record in base64, and a leaf node closes its link if
		// that response exceeds max_payload.
		limit = (limit - envelopeOverhead) / 4 * 3
	}

	if size := c.maxMsgSize.Load(); size > 0 {
		limit = min(limit, int64(size))
	}
	return max(0, int(limit)-headerOverhead-len(c.stream))
}
