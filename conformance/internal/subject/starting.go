package subject

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// startingTimeout limits the wait for a server that is still starting although its container counts
// as ready. The official image of PostgreSQL has such a server, because it first runs a temporary
// one that logs the same "ready" text. Tests shorten the limit.
var startingTimeout = 30 * time.Second

// openFirst is like open, but retries until the deadline while the server may be starting. It does
// not wait for a user-supplied server, whose address may be mistyped.
func (p *Plugin) openFirst(ctx context.Context, config map[string]any, deadline time.Time) (kit.Process, error) {
	for {
		c, err := p.open(ctx, config, nil)
		if err == nil || len(p.named) == 0 || !mayBeStarting(err) {
			return c, explainHungWrite(err)
		}

		if time.Now().After(deadline) {
			return nil, fmt.Errorf("%w\nthe suite waited %s for the server after its container was ready",
				explainHungWrite(err), store.FormatDuration(startingTimeout))
		}
		if wait.For(ctx, 200*time.Millisecond) != nil {
			return nil, err
		}
	}
}

// startingPhrases recognizes a starting server in the error of a plugin that does not classify it.
// The engine accepts and then closes connections until the server listens.
var startingPhrases = regexp.MustCompile(`(?i)starting up|connection (refused|reset)|closed the connection|\bEOF\b`)

// mayBeStarting reports whether a server that is still starting can explain why a plugin did not
// open its store.
func mayBeStarting(err error) bool {
	if errors.Is(err, store.ErrUnavailable) {
		return true
	}
	return !transient.Final(err) && startingPhrases.MatchString(err.Error())
}

// explainHungWrite adds the likely cause to err if the first write of a record backend timed out. That
// write is part of Configure, so contract/record never runs and cannot name the method.
func explainHungWrite(err error) error {
	if err == nil {
		return nil
	}

	_, cause, _ := strings.Cut(err.Error(), inspection.WritingFormat)
	if !strings.Contains(cause, context.DeadlineExceeded.Error()) {
		return err
	}
	return fmt.Errorf("%w\nOpen and a read succeeded, but the first Store.Step or Cells.Set did not finish; "+
		"check whether it waits for a lock or a connection that it holds itself", err)
}
