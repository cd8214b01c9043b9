//go:build !linux && !darwin

package shell

import (
	"context"
	"fmt"
	"runtime"
)

func checkPlatform() error {
	return fmt.Errorf("commands cannot be run on %s; use Linux or macOS", runtime.GOOS)
}

// Run returns an error, because this platform is not supported.
func (r *Runner) Run(context.Context, Command) error { return checkPlatform() }

// CheckUser returns an error, because this platform is not supported.
func CheckUser(string) error { return checkPlatform() }

// RunAsInit does nothing on this platform.
func RunAsInit() {}
