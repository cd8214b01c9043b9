package natsstore

import (
	"context"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"
)

// Only the lease stream may have a size limit. The claims stream also expires messages by age, so
// its replicas can disagree on whether a message still fits, and then diverge.
const (
	claimsNeedNoLimit = "the strategy claims cannot use a size limit, because a full stream of claims can grant a slot twice"
	limitRequired     = "the account requires a size limit on every stream (max_bytes_required); " +
		"set maxBytes to a number of bytes, such as 160000000 for 1,000 jobs, with strategy set to lease; " +
		claimsNeedNoLimit
)

// accountRefusal returns the reason why the account's size limits prevent creating a stream, or ""
// if they do not.
func accountRefusal(account jetstream.AccountInfo, want *jetstream.StreamConfig) string {
	tier, isTiered := tierOf(account, want.Replicas)
	limits := tier.Limits
	if limits.MaxBytesRequired && want.MaxBytes <= 0 {
		return limitRequired
	}
	if limit := limits.StoreMaxStreamBytes; limit > 0 && want.MaxBytes > limit {
		return fmt.Sprintf("maxBytes is %d, but the account allows at most %d bytes; lower maxBytes", want.MaxBytes, limit)
	}

	room := max(limits.MaxStore-int64(tier.ReservedStore), 0)
	if !isTiered { // such an account counts every replica
		room /= int64(max(want.Replicas, 1))
	}
	if limits.MaxStore > 0 && want.MaxBytes > room {
		return fmt.Sprintf("maxBytes is %d, but the account has room for at most %d bytes beside its other streams; lower maxBytes",
			want.MaxBytes, room)
	}
	return ""
}

// checkLimitServer rejects a stream with a size limit on a server that may be older than 2.10.23.
// checkLeaseServer rejects the servers that are known to be older.
func checkLimitServer(version string, have *jetstream.StreamConfig) error {
	if have.MaxBytes > 0 && version == versionUnreported {
		return unsuitable("stream %s has a size limit (maxBytes), which needs NATS 2.10.23 or newer, "+
			"because older servers may drop records from a full stream. "+
			"Its server runs 2.10 and does not report the patch version: "+
			"connect to that server directly, or upgrade it to 2.11 or newer", have.Name)
	}
	return nil
}

// limitWarnings warns if the lease stream is three quarters full, or has a lower limit than maxBytes.
func (b *claimOnlyBackend) limitWarnings(ctx context.Context, have *jetstream.StreamConfig) (all []string) {
	if have.MaxBytes <= 0 {
		return nil
	}

	want := b.settings.maxBytes
	if want > have.MaxBytes {
		all = append(all, fmt.Sprintf("maxBytes is %d, but stream %s is limited to %d bytes: %s",
			want, have.Name, have.MaxBytes, b.settings.raiseLimitAdvice(have.Name, want)))
	}

	ctx, cancel := context.WithTimeout(ctx, maxAttemptTimeout)
	defer cancel()
	info, err := b.api.streamInfo(ctx, have.Name, nil)
	switch {
	case err != nil:
		all = append(all, fmt.Sprintf("cannot read how full stream %s is: %v", have.Name, stripClass(err)))
	case info.State.Bytes >= have.MaxBytes/4*3:
		all = append(all, fmt.Sprintf("stream %s uses %d of its %d bytes, and a full stream stops every job: %s",
			have.Name, info.State.Bytes, have.MaxBytes, b.settings.raiseLimitAdvice(have.Name, max(want, 2*have.MaxBytes))))
	}
	return all
}

// isStreamFull reports whether a publish was refused because of the stream's size limit. e may be nil.
func isStreamFull(e *jetstream.APIError) bool {
	return e != nil && e.ErrorCode == codeStoreFailed && e.Description == "maximum bytes exceeded"
}
