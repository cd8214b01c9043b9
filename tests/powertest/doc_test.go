// Package powertest tests that stores keep their claims after a power loss.
//
// A store keeps its files on ext4 on a loop device. The test stops the store during claims, copies the
// device's backing file while it is still mounted, and starts the store on the copy. The copy lacks
// the writes that were only in the page cache. It has every write that reached the device, so the test
// simulates neither torn writes nor a disk's own cache.
//
// The test needs Linux and root. It skips without a loop device, even with CI=true.
package powertest
