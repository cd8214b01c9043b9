//go:build !unix

package cli

// hasTrustedOwner accepts every checkout, because this system has no Unix owners.
func hasTrustedOwner(string) bool { return true }
