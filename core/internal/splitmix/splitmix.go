// Package splitmix provides the hash from which the scheduler derives
// reproducible pseudo-random values.
package splitmix

// Mix is the finalizer of SplitMix64. It maps similar inputs to unrelated outputs.
func Mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}
