// Package overloadtest tests that a fleet recovers from a slow store. It runs schedulers with the default
// timing and with storekit's batching on a store of limited capacity, in virtual time.
package overloadtest
