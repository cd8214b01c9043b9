//go:build !cgo || anarchon_modernc

package driver

import _ "modernc.org/sqlite" // registers the driver

// Linked is the driver that this package imports.
const Linked = Modernc

// linkedCode has nothing to add, because this library's errors have a Code method.
func linkedCode(error) int { return 0 }
