package record

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"sync"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/emptystore"
	"github.com/anarchon-go/anarchon/storekit"
)

type backend struct {
	storekit.Unimplemented
	plugin Plugin
	log    *slog.Logger
	store  Store
	space  space
	about  store.Description
	looks  bool     // create=false: a store without a format is given none
	told   sync.Map // errors of damaged records that were logged
}

var (
	_ storekit.ClaimBatcher     = (*backend)(nil)
	_ storekit.HeartbeatBatcher = (*backend)(nil)
	_ storekit.FinishBatcher    = (*backend)(nil)
	_ storekit.Remover          = (*backend)(nil)
	_ store.JobsRecaller        = (*backend)(nil)
	_ store.Pauser              = (*backend)(nil)
)

func (b *backend) Info() storekit.Info {
	return storekit.Info{Name: b.plugin.Name, Version: b.plugin.Version, Options: append(slices.Clone(b.plugin.Options), storekit.Option{
		Name: "namespace", Type: storekit.TypeString, Default: "default",
		Help: "Services that share a store don't see the jobs of another namespace; the default is good for one service per store.",
	})}
}

// Configure opens the store and looks at its format.
func (b *backend) Configure(ctx context.Context, cfg storekit.Config) (err error) {
	namespace := cfg.String("namespace")
	if err := store.CheckName("namespace", namespace); err != nil {
		return err
	}
	b.space = spaceOf(namespace)
	if b.store, b.about, err = b.plugin.Open(ctx, cfg); err != nil {
		if empty, ok := errors.AsType[*emptystore.Error](err); ok {
			addCapabilities(&empty.Description)
		}
		return notApplied(err)
	}
	addCapabilities(&b.about)
	b.looks = slices.ContainsFunc(b.plugin.Options, func(o storekit.Option) bool {
		return o.Name == "create" && o.Type == storekit.TypeBool && !cfg.Bool(o.Name)
	})
	if err := b.prepare(ctx); err != nil {
		return errors.Join(err, b.Close(ctx))
	}
	return nil
}

// addCapabilities fills in the fields that are the same for every record backend.
func addCapabilities(d *store.Description) {
	d.Kind, d.Memory, d.Clock = store.KindLease, store.Memory{Forever: true}, store.ClockStore
	d.Fenced, d.History, d.Format = true, true, Format
}

// prepare reads the format, without a lock and writing nothing if there is one.
func (b *backend) prepare(ctx context.Context) error {
	found, _, err := b.store.Read(ctx, []Range{one(formatKey)})
	if err != nil {
		return notApplied(fmt.Errorf("reading the store's format: %w", err))
	}
	if len(found) == 0 {
		if b.looks {
			return nil
		}
		err = b.store.Step(ctx, []string{formatKey}, []Range{one(formatKey)}, func(now []Record, _ int64) ([]Record, error) {
			if found = now; len(index(now)) > 0 {
				return nil, nil // another process was faster
			}
			found = []Record{{formatKey, strconv.AppendInt(nil, Format, 10)}}
			return found, nil
		})
		if errors.Is(err, ErrAgain) && ctx.Err() == nil {
			return b.prepare(ctx)
		}
		if err != nil {
			return notApplied(fmt.Errorf("writing the store's format: %w", err))
		}
	}
	text := string(index(found)[formatKey])
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return damaged(formatKey, fmt.Errorf("it is %.20q, and must be a number from 1", text))
	}
	return checkFormat(n)
}

// Describe says what the store can do, as observed at the start.
func (b *backend) Describe(context.Context) (store.Description, error) { return b.about, nil }

// Close gives the store back.
func (b *backend) Close(context.Context) error {
	if c, ok := b.store.(io.Closer); ok {
		return c.Close()
	}
	return nil
}
