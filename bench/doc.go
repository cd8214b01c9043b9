// Package bench compares parts of anarchon with other libraries. It is a separate module, so that
// those libraries do not become dependencies of anarchon's users. Compare figures only within one
// run.
package bench
