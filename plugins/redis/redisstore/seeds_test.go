package redisstore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

func TestUnrelatedSeedsWarn(t *testing.T) {
	sentinelOf := func(primary *proc) string {
		conf := fmt.Sprintf("sentinel monitor main %s %d 2\n", primary.host(), primary.port)
		return startServer(t, writeContainerFile(t, conf), "--sentinel").addr()
	}
	primary := startServer(t)
	cluster := func() string {
		node := startServer(t, "--cluster-enabled", "yes", "--cluster-announce-ip", primary.host())
		if err := driver(t, node.url()).ClusterAddSlotsRange(t.Context(), 0, 16383).Err(); err != nil {
			testerr.Fatal(t, err)
		}
		awaitCluster(t, node)
		return node.addr()
	}

	sentinel := sentinelOf(primary)
	node := cluster()
	for name, test := range map[string]struct {
		options options
		warns   bool
	}{
		"Sentinels of one primary":   {options{"sentinelMaster": "main", "addrs": []string{sentinel, sentinelOf(primary)}}, false},
		"Sentinels of two primaries": {options{"sentinelMaster": "main", "addrs": []string{sentinel, sentinelOf(startServer(t))}}, true},
		"one Cluster":                {options{"cluster": true, "addrs": []string{node, node}}, false},
		"two Clusters":               {options{"cluster": true, "addrs": []string{node, cluster()}}, true},
	} {
		b := open(t, test.options.with(options{"callTimeout": "20s"}), func(b *redisBackend) { b.seedTimeout = 20 * time.Second })
		if got := strings.Contains(strings.Join(b.description.Warnings, "\n"), "different primaries"); got != test.warns {
			t.Errorf("%s: warnings are %q; want one about different primaries: %v", name, b.description.Warnings, test.warns)
		}
	}
}
