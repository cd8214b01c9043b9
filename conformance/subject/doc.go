// Package subject supports the conformance suite; backend authors need only conformance.Run. It
// opens the backend under test. [Plugin] finds, builds, configures and launches plugin processes.
// [Memory] wraps an in-process store, mainly for the suite's own tests.
package subject
