package natsstore

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	// setUpTimeout bounds the making and the checking of the streams: a cluster may
	// have to elect leaders first.
	setUpTimeout = 15 * time.Second
	// The first attempt at it gets minSetUpPatience, and after each that ended so the next
	// gets twice as long. What is asked while a leader is lost may never be answered.
	minSetUpPatience = time.Second
	maxSetUpPatience = 4 * time.Second
)

// errNotThereYet says of a stream that was made that it can't be used so far.
var errNotThereYet = errors.New("the stream was made, and is not there yet")

// home is the pair of streams as they were when last looked at.
type home struct {
	claims, history *jetstream.StreamConfig
	era             era
	forbidden       error // what a program that only looks may not do, and needs not
}

// setUp makes the streams that are missing, checks those that are there, and
// tries everything that the verbs will do.
func (b *Backend) setUp(ctx context.Context) (h *home, err error) {
	err = patiently(ctx, func(ctx context.Context) error {
		if h, err = b.makeHome(ctx); err == nil {
			h.forbidden, err = b.probe(ctx, b.settings.layout.probe(h.era), h.claims.Name, h.history.Name)
		}
		return err
	})
	return h, err
}

// patiently sets something up. It waits for a cluster to elect a leader. Whatever was done
// of it stays, and is found by the next attempt.
func patiently(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, setUpTimeout)
	defer cancel()
	for patience := minSetUpPatience; ; {
		attempt, end := context.WithTimeout(ctx, patience)
		err := try(attempt)
		end()
		silent := errors.Is(err, context.DeadlineExceeded)
		if waits := silent || inTransition(err); !waits || !sleep(ctx, 160*time.Millisecond) {
			return err
		}
		if silent {
			patience = min(2*patience, maxSetUpPatience)
		}
	}
}

// inTransition reports whether an error is of a cluster that starts, has lost a server
// or makes a stream just now.
func inTransition(err error) bool {
	var e *jetstream.APIError
	return errors.Is(err, errNotThereYet) || errors.Is(err, errConnectionLost) || hasCode(err, codeClusterUnavailable) ||
		errors.As(err, &e) && e.ErrorCode == codeNoPeers && strings.Contains(e.Description, "peer offline")
}

// thereYet judges an error of trying a stream that is there by all accounts.
func thereYet(err error) error {
	if errors.Is(err, nats.ErrNoResponders) {
		// Its leader is being elected, or the server that we are connected to has not
		// heard of it.
		return notApplied("%w: %w", errNotThereYet, bare(err))
	}
	return err
}

// makeHome makes nothing before it has looked at what is there.
func (b *Backend) makeHome(ctx context.Context) (*home, error) {
	s := &b.settings
	claims, err := b.lookUp(ctx, s.layout.claims)
	if err != nil {
		return nil, err
	}
	history, err := b.lookUp(ctx, s.layout.history)
	if err != nil {
		return nil, err
	}
	if claims == nil && history != nil { // maybe another instance is making them
		if claims, err = b.lookUp(ctx, s.layout.claims); err != nil {
			return nil, err
		}
	}
	switch {
	case claims == nil && history != nil && s.create:
		// The server would go on copying where it stopped in the stream before, and
		// leave out the first messages of a new one.
		return nil, notApplied("stream %s is gone, and %s, which is filled from it, is there; remove that too (the history is lost with it), or restore the other", s.layout.claims, s.layout.history)
	case claims == nil:
		if claims, err = b.makeStream(ctx, s.claimsConfig(era(time.Now().UnixMicro()))); err != nil {
			return nil, err
		}
	}
	if history == nil {
		if history, err = b.makeStream(ctx, s.historyConfig()); err != nil {
			return nil, err
		}
	}
	e, _ := s.layout.ofAll(claims.Subjects[0])
	return &home{claims: claims, history: history, era: e}, nil
}

// errNothingThere is for who may not make what is missing.
var errNothingThere = errors.New("create=false forbids to make one")

// lookUp returns a stream that is there and as it must be; nil if there is none.
func (b *Backend) lookUp(ctx context.Context, name string) (*jetstream.StreamConfig, error) {
	info, err := b.api.call(ctx, "INFO."+name, nil)
	switch {
	case hasCode(err, jetstream.JSErrCodeStreamNotFound):
		return nil, nil
	case err != nil:
		return nil, startError("look for stream "+name, err)
	}
	return &info.Config, b.settings.accept(&info.Config)
}

// accept is check for who makes streams. Who only looks takes them as they are, in what
// the options say of them: those of the service may be others.
func (s *settings) accept(have *jetstream.StreamConfig) error {
	if s.create {
		return s.check(have)
	}
	as := *s
	as.window = min(s.window, windowOf(have.MaxAge))
	as.memory = have.Storage == jetstream.MemoryStorage
	as.replicas = min(s.replicas, have.Replicas)
	return as.check(have)
}

// check compares a stream with what we would make.
func (s *settings) check(have *jetstream.StreamConfig) error {
	switch have.Name {
	case s.layout.history:
		return checkStream(have, s.historyConfig())
	case s.layout.lease:
		return checkStream(have, s.leaseConfig())
	}
	var e era // its own, if it has one; else one that is none
	if len(have.Subjects) == 1 {
		e, _ = s.layout.ofAll(have.Subjects[0])
	}
	return checkStream(have, s.claimsConfig(e))
}

// makeStream makes a stream, unless another instance was faster.
func (b *Backend) makeStream(ctx context.Context, want *jetstream.StreamConfig) (*jetstream.StreamConfig, error) {
	if !b.settings.create {
		return nil, notApplied("there is no stream %s, and %w; look for a slip in namespace, streamPrefix and url, or start the service that makes it", want.Name, errNothingThere)
	}
	if err := b.refuseNeighbours(ctx, want); err != nil {
		return nil, err
	}
	info, err := b.api.call(ctx, "CREATE."+want.Name, want)
	switch {
	case hasCode(err, jetstream.JSErrCodeStreamNameInUse):
		have, err := b.lookUp(ctx, want.Name)
		if have == nil && err == nil {
			err = notApplied("make stream %s: %w", want.Name, errNotThereYet) // by another instance; in a cluster it takes a moment
		}
		return have, err
	case err != nil:
		return nil, startError("make stream "+want.Name, err)
	case info.Config.Metadata[metaFormat] == "":
		return nil, notApplied("the server keeps no metadata of streams, where the store's format is recorded; it must be NATS %s or newer", oldestServer)
	}
	// A default of the account may have changed what we asked for.
	return &info.Config, b.settings.check(&info.Config)
}

// refuseNeighbours looks for streams that take subjects of our namespace. Another
// program's would get our claims; one of our own with another streamPrefix means
// that instances are not configured alike, and each would have a memory of its
// own.
func (b *Backend) refuseNeighbours(ctx context.Context, want *jetstream.StreamConfig) error {
	if len(want.Subjects) == 0 {
		return nil
	}
	names, err := b.neighbours(ctx, want)
	if err != nil {
		return err
	}
	return b.neighbourError(want, names)
}

// neighbours returns the names of the other streams that take subjects of the namespace.
func (b *Backend) neighbours(ctx context.Context, want *jetstream.StreamConfig) ([]string, error) {
	holders, err := b.api.call(ctx, "NAMES", map[string]string{"subject": b.settings.layout.everything()})
	if err != nil {
		return nil, startError("look for streams with the same subjects", err)
	}
	return slices.DeleteFunc(holders.Streams, func(name string) bool { return name == want.Name }), nil
}

// neighbourError explains why the named streams prevent creating want. It returns nil if
// names is empty.
func (b *Backend) neighbourError(want *jetstream.StreamConfig, names []string) error {
	mine, other, theirs := strategyClaims, strategyLease, b.settings.layout.lease
	if want.Name == theirs {
		mine, other, theirs = strategyLease, strategyClaims, b.settings.layout.claims
	}
	if slices.Contains(names, theirs) {
		return notApplied("namespace %q is used with the strategy %s (stream %s), and this instance is configured for %s; they would not see each other's runs. Give all instances the same; to change it stop them all, and start them with another namespace", b.settings.namespace, other, theirs, mine)
	}
	if len(names) > 0 {
		return notApplied("make stream %s: stream %s takes the subjects %s already; if instances give different streamPrefixes, let them give one, else give another subjectPrefix", want.Name, strings.Join(names, " and "), b.settings.layout.everything())
	}
	return nil
}

// probe does what the verbs will do with the streams of a strategy, in a way that changes nothing,
// so that a permission which is missing is named at the start and not when a run is due. They
// publish to the first stream, purge the last, and read all. forbidden is what a program that only
// looks may not do, and needs not.
func (b *Backend) probe(ctx context.Context, subject string, streams ...string) (forbidden, err error) {
	if _, err = b.api.sound(ctx, streams[0], subject); err == nil {
		last := streams[len(streams)-1]
		err = startError("try to trim stream "+last, b.api.purge(ctx, last, jetstream.StreamPurgeRequest{Subject: subject, Keep: 1}))
	}
	if !b.settings.create && errors.Is(err, nats.ErrPermissionViolation) {
		forbidden, err = err, nil
	}
	for i := 0; err == nil && i < len(streams); i++ {
		if _, err = b.api.subjects(ctx, streams[i], subject); err == nil {
			err = b.api.last(ctx, []find{{streams[i], subject}})[0].err
		}
	}
	return forbidden, thereYet(err)
}
