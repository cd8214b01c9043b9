//go:build kit

package main

import "github.com/anarchon-go/anarchon/cmd/anarchon/internal/kit"

// The build tag kit links the commands of anarchon-kit into this program, so that the file
// works when it is copied alone. It is not the default, because "go run ./cmd/anarchon demo"
// would then have to compile the database drivers and the container library.
func init() { kitCommands, kitIsLinked = kit.Commands, true }
