// Package backendtest is test support for the backends in plugins. It holds the helpers that more
// than one backend needs, and the tests that every backend runs with its own table.
//
// A helper that needs a driver, or the name of a server image, stays in the backend's package,
// because scripts/testall reads a package's test files to find the images that it needs.
package backendtest
