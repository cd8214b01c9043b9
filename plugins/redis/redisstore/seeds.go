package redisstore

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/anarchon-go/anarchon/plugins/redis/redisstore/internal/sentinel"
)

// seedTimeout bounds how long an unresponsive Sentinel or Cluster node delays the start.
const seedTimeout = 500 * time.Millisecond

// seedWarnings warns if two of the configured Sentinels or Cluster nodes lead to different
// deployments. The choice depends on which of them respond, so instances could each run every slot.
// This is not an error, because Sentinels also disagree briefly during a failover.
func (d *dialer) seedWarnings(ctx context.Context, timeout time.Duration) []string {
	addrs := d.target.addrs
	if len(addrs) < 2 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	servers := make([][]string, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() { servers[i] = d.serversBehind(ctx, addr) })
	}
	wg.Wait()

	for i, these := range servers {
		for j, those := range servers[:i] {
			overlap := slices.ContainsFunc(these, func(server string) bool { return slices.Contains(those, server) })
			if len(these) > 0 && len(those) > 0 && !overlap {
				return []string{fmt.Sprintf("%s and %s report different primaries: unless a failover is in progress, "+
					"instances may write to different servers and each run every slot; "+
					"list only the Sentinels or Cluster nodes of one deployment", addrs[j], addrs[i])}
			}
		}
	}
	return nil
}

// newSeedClient returns a client for one Sentinel or Cluster node.
func (d *dialer) newSeedClient(addr string) *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr:                     addr,
		Dialer:                   d.dial,
		DialTimeout:              d.timeout,
		DialerRetries:            1,
		MaxRetries:               -1,
		PoolSize:                 1,
		PipelinePoolSize:         -1,
		Protocol:                 2,
		DisableIdentity:          true,
		ContextTimeoutEnabled:    true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
}

// serversBehind returns the address of the primary that a Sentinel monitors, or the IDs of the
// nodes that a Cluster node knows. It returns nil if the query fails.
func (d *dialer) serversBehind(ctx context.Context, addr string) []string {
	client := d.newSeedClient(addr)
	defer client.Close()

	if name := d.target.sentinelMaster; name != "" {
		primary, err := sentinel.QueryPrimary(ctx, client, name)
		if err != nil {
			return nil
		}
		return []string{primary}
	}

	var ids []string
	//lint:ignore SA1019 The driver routes with CLUSTER SLOTS too, so the documented ACL user may call it.
	for _, slots := range client.ClusterSlots(ctx).Val() {
		for _, node := range slots.Nodes {
			ids = append(ids, node.ID)
		}
	}
	return ids
}
