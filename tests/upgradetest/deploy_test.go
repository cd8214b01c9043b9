package upgradetest

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// A site is a store that is set up as the documentation of a release describes.
type site struct {
	config func(instance int) map[string]any
	// midway runs when instances 0 and 1 are upgraded and no call is in flight.
	midway func(t *testing.T, f *fleet)
}

// forEachLeasePlugin runs test as a parallel subtest for each plugin with leases of the previous release.
func forEachLeasePlugin(t *testing.T, test func(t *testing.T, release *version, plugin string)) {
	for _, plugin := range previous.plugins(t) {
		if plugin == "rabbitmq" {
			continue
		}

		t.Run(plugin, func(t *testing.T) {
			t.Parallel()
			test(t, previous, plugin)
		})
	}
}

// leaseStore creates an empty store and returns a configuration that uses leases.
func leaseStore(t *testing.T, plugin string) map[string]any {
	config := stores[plugin](t)
	if plugin == "nats" {
		config["strategy"] = "lease"
	}
	return config
}

// TestDeploy upgrades the instances of a service one by one under load, and rolls one
// back in between. The history of all calls must satisfy the protocol's rules.
func TestDeploy(t *testing.T) {
	t.Parallel()
	forEachLeasePlugin(t, func(t *testing.T, release *version, plugin string) {
		old := release.plugin(t, plugin)
		today := current.plugin(t, plugin)
		s := newSite(t, release, plugin)
		f := newFleet(t, 4, s.config)
		for i := range f.instances {
			f.replace(i, old)
		}

		f.during(func() { f.replace(0, today) })
		f.during(func() { f.replace(1, today) })
		s.midway(t, f)

		records := writeControl(t, f.instances[1].now.Load())
		f.during(func() { f.replace(0, old) }) // a rollback
		for _, i := range []int{2, 3, 0} {
			f.during(func() { f.replace(i, today) })
		}

		f.completeHistory()
		checkControl(t, f.instances[0].now.Load(), records)
	})
}

func newSite(t *testing.T, release *version, plugin string) site {
	var config map[string]any
	switch plugin {
	case "postgres":
		return postgresSite(t, release)
	case "redis":
		return redisSite(t, release)
	case "mysql":
		config = mysqlConfig(t, release)
	case "nats":
		config = natsConfig(t)
	default:
		config = leaseStore(t, plugin)
	}

	return site{same(config), func(t *testing.T, f *fleet) {
		checkJobState(t, f, store.PauseRequest{Job: "paused", Until: store.Forever, By: "ann", Why: "bad data"})
	}}
}

// TestMixedVersions runs two released and two current plugins on a store that the current plugin
// created and that holds control records throughout. TestDeploy covers a store of the release.
func TestMixedVersions(t *testing.T) {
	t.Parallel()
	forEachLeasePlugin(t, func(t *testing.T, release *version, plugin string) {
		old := release.plugin(t, plugin)
		today := current.plugin(t, plugin)
		f := newFleet(t, 4, same(leaseStore(t, plugin)))

		f.replace(0, today)
		records := writeControl(t, f.instances[0].now.Load())
		f.replace(1, old)
		f.replace(2, today)
		f.replace(3, old)

		checkReleasedControl(t, f.instances[1].now.Load(), records)
		f.completeHistory()
		checkControl(t, f.instances[0].now.Load(), records)
	})
}
