//go:build !unix

package main

import "os"

// reloadSignals is empty, because anarchon cron runs commands only on Unix.
var reloadSignals []os.Signal
