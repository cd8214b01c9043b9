package postgresstore

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// byteaArray returns one bytea value per item. The values share a buffer, and none is nil, which
// would be NULL.
func byteaArray[T any](items []T, text func(*T) string) [][]byte {
	texts := make([]string, len(items))
	size := 0
	for i := range items {
		texts[i] = text(&items[i])
		size += len(texts[i])
	}

	values := make([][]byte, len(items))
	buf := make([]byte, size)
	for i, s := range texts {
		n := copy(buf, s)
		values[i] = buf[:n:n]
		buf = buf[n:]
	}
	return values
}

// stringLike returns b as a string. It does not allocate if b equals likely.
func stringLike(likely string, b []byte) string {
	if string(b) == likely {
		return likely
	}
	return string(b)
}

// registerBytea makes a connection independent of the server's bytea_output. In the query modes
// exec and simple_protocol results arrive as text, and the driver decodes only the hex format.
// Setting bytea_output for the session would not work through a transaction pooler.
func registerBytea(conn *pgx.Conn) {
	conn.TypeMap().RegisterType(&pgtype.Type{Name: "bytea", OID: pgtype.ByteaOID, Codec: byteaCodec{}})
}

// byteaCodec is the driver's codec, extended to scan the escape format.
type byteaCodec struct{ pgtype.ByteaCodec }

func (c byteaCodec) PlanScan(m *pgtype.Map, oid uint32, format int16, target any) pgtype.ScanPlan {
	plan := c.ByteaCodec.PlanScan(m, oid, format, target)
	if plan == nil || format != pgtype.TextFormatCode {
		return plan
	}
	return byteaTextPlan{hex: plan, binary: c.ByteaCodec.PlanScan(m, oid, pgtype.BinaryFormatCode, target)}
}

type byteaTextPlan struct{ hex, binary pgtype.ScanPlan }

func (p byteaTextPlan) Scan(src []byte, target any) error {
	// The escape format doubles a backslash, so it never starts with \x.
	if src == nil || bytes.HasPrefix(src, []byte(`\x`)) {
		return p.hex.Scan(src, target)
	}

	decoded, err := unescapeBytea(src)
	if err != nil {
		return err
	}
	return p.binary.Scan(decoded, target)
}

// unescapeBytea decodes the escape format, in which a backslash precedes either another
// backslash or three octal digits.
func unescapeBytea(src []byte) ([]byte, error) {
	decoded := make([]byte, 0, len(src))
	for len(src) > 0 {
		switch {
		case src[0] != '\\':
			decoded = append(decoded, src[0])
			src = src[1:]
		case bytes.HasPrefix(src, []byte(`\\`)):
			decoded = append(decoded, '\\')
			src = src[2:]
		default:
			n, err := strconv.ParseUint(string(src[1:min(4, len(src))]), 8, 8)
			if err != nil || len(src) < 4 {
				return nil, errors.New("invalid escape sequence in a bytea value")
			}
			decoded = append(decoded, byte(n))
			src = src[4:]
		}
	}
	return decoded, nil
}
