package natsstore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/storekit"
)

// Remove implements [storekit.Remover]. It deletes the namespace's streams of both strategies, even
// if their configuration is incompatible. It never deletes a stream of another program.
func (b *claimOnlyBackend) Remove(ctx context.Context, cfg storekit.Config) error {
	set, err := readSettings(cfg)
	if err != nil {
		return err
	}
	if err := b.connect(ctx, set); err != nil {
		return err
	}
	defer b.link.close()

	var left, commands []string
	var errs []error
	for _, want := range []*jetstream.StreamConfig{set.historyConfig(), set.claimsConfig(0), set.leaseConfig()} {
		if err := b.removeStream(ctx, want); err != nil {
			left = append(left, want.Name)
			errs = append(errs, err)
			commands = append(commands, set.streamCommand("rm "+want.Name))
		}
	}

	if len(left) == 0 {
		return nil
	}
	return fmt.Errorf("nats: could not remove the streams %s: %w; "+
		"as a user who may publish to $JS.API.STREAM.DELETE.NAME, run:\n\t%s",
		strings.Join(left, " and "), errors.Join(errs...), strings.Join(commands, "; "))
}

func (b *claimOnlyBackend) removeStream(ctx context.Context, want *jetstream.StreamConfig) error {
	have, err := b.api.call(ctx, "INFO."+want.Name, nil)
	if err == nil {
		err = checkOwner(&have.Config, want)
	}
	if err == nil {
		_, err = b.api.call(ctx, "DELETE."+want.Name, nil)
	}
	if hasCode(err, jetstream.JSErrCodeStreamNotFound) {
		return nil
	}
	return err
}
