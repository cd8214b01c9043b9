package postgresstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
)

// schema is what was found when the schema was last looked at.
type schema struct {
	sql    statements
	about  store.Description
	behind bool   // it is of an earlier revision: what that lacks is left out
	why    string // it was not brought up to date
	first  bool   // of the first one, whose functions know less
	at     time.Time
}

// lookEvery is how often an instance asks whether its schema was brought up to date.
const lookEvery = time.Minute

// query makes the call that fits the schema. If a function or a column is gone, a backup
// of an earlier version was restored: the call, which did nothing, is made once more as
// it fits now.
func (b *Backend) query(ctx context.Context, c *caller, call func(*schema) (string, []any), row func(pgx.Rows) error) error {
	s := b.schema.Load()
	err := b.queryOn(ctx, s, c, call, row)
	if state := sqlState(err); state != noFunction && state != noColumn {
		return err
	}
	now := b.look(ctx, s, !b.set.noCreate)
	if now == s {
		return err
	}
	return b.queryOn(ctx, now, c, call, row)
}

func (b *Backend) queryOn(ctx context.Context, s *schema, c *caller, call func(*schema) (string, []any), row func(pgx.Rows) error) error {
	text, args := call(s)
	if text == "" {
		return fmt.Errorf("%w: postgres: %s", store.ErrUnsupported, behind(b.set.schema, 1))
	}
	return c.query(ctx, text, args, row)
}

// look returns the schema as it is, if somebody else did not look since it was as given.
// If that fails, it is taken to be as it was.
func (b *Backend) look(ctx context.Context, was *schema, create bool) *schema {
	b.looking.Lock()
	defer b.looking.Unlock()
	if now := b.schema.Load(); now != was {
		return now
	}
	ctx, cancel := context.WithTimeout(ctx, b.set.callTimeout)
	defer cancel()
	now, err := b.inspect(ctx, b.claims.pool, create)
	if err != nil {
		return was
	}
	b.schema.Store(now)
	return now
}
