package subject

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/internal/stores/recordcontract"
)

// TestContract implements [kit.ContractTester]. The test runs in a process of the plugin, or of its
// tamper program if only that program calls record.Serve.
func (p *Plugin) TestContract(ctx context.Context, namespace string) error {
	command, err := p.contractCommand(ctx)
	if err != nil {
		return err
	}

	config := p.configIn(namespace)
	if p.userSupplied {
		p.trackForCleanup(config)
	}
	lines, err := p.runProgram(ctx, command, config, recordcontract.Command, recordcontract.Run)
	if err != nil {
		return err
	}

	// The report is the last line with the key Failure, whose value is null after a pass. The
	// plugin's own code may print other lines.
	for _, line := range slices.Backward(lines) {
		var report struct{ Failure json.RawMessage }
		if json.Unmarshal([]byte(line), &report) != nil || report.Failure == nil {
			continue
		}

		var failure *recordcontract.Failure
		if err := json.Unmarshal(report.Failure, &failure); err != nil {
			return err
		}
		if failure == nil {
			return nil
		}
		return failure
	}
	return fmt.Errorf("%q printed no report; its output is %q", command, lines)
}

// UsesRecord reports whether the plugin is known to be built on package record. It starts a process,
// but does not open the store.
func (p *Plugin) UsesRecord(ctx context.Context) bool {
	_, err := p.contractCommand(ctx)
	return err == nil
}

// contractCommand returns the tamper command that offers the contract test, or [kit.ErrNoContract].
func (p *Plugin) contractCommand(ctx context.Context) ([]string, error) {
	const subcommand = "tamper" // of a program that calls record.Serve
	if !p.hasNamespaces {       // every record backend has namespaces
		return nil, kit.ErrNoContract
	}

	binary, err := filepath.Abs(p.binary) // the command runs in another directory
	if err != nil {
		return nil, err
	}
	command := []string{binary, subcommand}
	if err := p.probeContract(ctx, command); !errors.Is(err, kit.ErrNoContract) {
		return command, err
	}

	if words := p.variant.Tamper; len(words) > 1 && words[len(words)-1] == subcommand {
		command, err := p.tamperCommand(ctx)
		if err != nil {
			return nil, err
		}
		return command, p.probeContract(ctx, command)
	}
	return nil, kit.ErrNoContract
}

// contractProbeTimeout limits the probe, because a plugin that ignores its arguments may never exit.
const contractProbeTimeout = 30 * time.Second

// probeContract returns nil if command responds to the probe, [kit.ErrNoContract] if command
// ignores or rejects the probe, and another error if command does not start, crashes or does not
// exit in time. The probe carries no options, so a program that misunderstands it cannot reach the
// store.
func (p *Plugin) probeContract(ctx context.Context, command []string) error {
	ctx, cancel := context.WithTimeout(ctx, contractProbeTimeout)
	defer cancel()

	lines, err := p.runProgram(ctx, command, nil, recordcontract.Command, recordcontract.Probe)
	switch {
	case err == nil && slices.Contains(lines, recordcontract.Greeting):
		return nil
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("%q did not exit in time (%w), so it is unknown whether the plugin has a contract test; "+
			"either the machine is overloaded, or the plugin keeps running although ANARCHON_PLUGIN is not set",
			command, ctx.Err())
	case err != nil && !isRejection(err):
		return fmt.Errorf("the probe for a contract test failed, so it is unknown whether the plugin has one: %w", err)
	}
	return kit.ErrNoContract
}

// isRejection reports whether err comes from a program that ran and chose its exit code, as a
// program does for arguments that it does not know.
func isRejection(err error) bool {
	const firstShellCode = 126 // a shell uses the codes from here on for a command that did not start or was killed
	exit, exited := errors.AsType[*exec.ExitError](err)
	crashed := strings.Contains(err.Error(), "\ngoroutine ") // a Go program that panics exits with 2, as for a usage error
	hasOwnCode := exited && exit.ExitCode() > 0 && exit.ExitCode() < firstShellCode
	return hasOwnCode && !crashed
}
