package postgresstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
)

// fewest is how many items are judged together in less time than one by one.
const fewest = 3

// many reports whether so many items are worth a function for many.
func (b *Backend) many(n int) bool { return n >= cmp.Or(b.fewest, fewest) }

// errLeft is the result of an item that a function did not judge. Nothing was written for it.
var errLeft = errors.New("left to another function")

// asker sends items in one transaction.
type asker[Q, A any] func(ctx context.Context, qs []Q) ([]store.Result[A], error)

// plainOnes returns which requests may be judged together, in the order of their jobs, in which
// the server finds them soonest. None may if they are too few, if the schema has no functions
// for it, or if a job comes twice: then the order of the batch matters.
func plainOnes[Q any](b *Backend, qs []Q, job func(*Q) string, plain func(*Q) bool) []int {
	if b.schema.Load().behind {
		return nil
	}
	which := slices.DeleteFunc(everyOne(len(qs)), func(i int) bool { return !plain(&qs[i]) })
	if !b.many(len(which)) || !apart(qs, job) {
		return nil
	}
	slices.SortFunc(which, func(i, j int) int { return strings.Compare(job(&qs[i]), job(&qs[j])) })
	return which
}

// apart reports whether no two requests have the same key.
func apart[Q any, K comparable](qs []Q, key func(*Q) K) bool {
	seen := make(map[K]struct{}, len(qs))
	for i := range qs {
		seen[key(&qs[i])] = struct{}{}
	}
	return len(seen) == len(qs)
}

func everyOne(n int) []int {
	which := make([]int, n)
	for i := range which {
		which[i] = i
	}
	return which
}

// sift has the plain ones of n items judged together, and what that leaves, one by one. If
// the first call fails as a whole there is no second: it would wait as long again.
func sift[A any](ctx context.Context, n int, plain []int, together, oneByOne asker[int, A]) []store.Result[A] {
	results := slices.Repeat([]store.Result[A]{{Err: errLeft}}, n)
	var failed error
	for k, r := range judge(ctx, plain, together) {
		if r.Err == errLeft || errors.Is(r.Err, store.ErrUnsupported) { // or a backup without the function was restored
			continue
		}
		if results[plain[k]] = r; r.Err != nil && !concernsItem(r.Err) {
			failed = r.Err
		}
	}
	rest := slices.DeleteFunc(everyOne(n), func(i int) bool { return results[i].Err != errLeft })
	if failed != nil {
		oneByOne = func(context.Context, []int) ([]store.Result[A], error) {
			return nil, fmt.Errorf("%w: postgres: not sent, since the call before it failed (%v)", store.ErrNotApplied, failed)
		}
	}
	for k, r := range judge(ctx, rest, oneByOne) {
		results[rest[k]] = r
	}
	return results
}

// judge asks for all at once. If the data of one of them rolls the transaction
// back, it asks for each half, and so on, until that one is alone: nothing was
// applied, so nothing is asked twice. That is cheaper than a savepoint for each.
func judge[Q, A any](ctx context.Context, qs []Q, ask asker[Q, A]) []store.Result[A] {
	if len(qs) == 0 {
		return nil
	}
	results, err := ask(ctx, qs)
	if err == nil {
		return results
	}
	if half := len(qs) / 2; half > 0 && concernsItem(err) {
		return append(judge(ctx, qs[:half], ask), judge(ctx, qs[half:], ask)...)
	}
	return slices.Repeat([]store.Result[A]{{Err: err}}, len(qs))
}

// scanner reads a row, which ends with the number of its item, from 1.
type scanner[A any] func(pgx.Rows) (item int, r store.Result[A], err error)

// askSome makes a call for n items. Those that have no row are left.
func askSome[A any](ctx context.Context, b *Backend, c *caller, n int, call func(*schema) (string, []any), scan scanner[A]) ([]store.Result[A], error) {
	results := slices.Repeat([]store.Result[A]{{Err: errLeft}}, n)
	err := b.query(ctx, c, call, func(rows pgx.Rows) error {
		item, r, err := scan(rows)
		if err != nil {
			return err
		}
		if item < 1 || item > n || results[item-1].Err != errLeft {
			return fmt.Errorf("a row for item %d, of %d, that nobody asked for", item, n)
		}
		results[item-1] = r
		return nil
	})
	return results, err
}

// askAll is askSome for a function that leaves nothing.
func askAll[A any](ctx context.Context, b *Backend, c *caller, n int, call func(*schema) (string, []any), scan scanner[A]) ([]store.Result[A], error) {
	results, err := askSome(ctx, b, c, n, call, scan)
	if i := slices.IndexFunc(results, func(r store.Result[A]) bool { return r.Err == errLeft }); err == nil && i >= 0 {
		err = fmt.Errorf("%w: postgres: a function returned no row for item %d of %d; it is none of this plugin's: restore the schema from a backup", store.ErrUnknown, i+1, n)
	}
	return results, err
}
