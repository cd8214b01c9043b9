//go:build linux || darwin

package shell

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"syscall"
)

// CheckUser returns an error if commands cannot be run as the named user. An empty name stands for
// the user of this process.
func CheckUser(name string) error {
	if name == "" {
		return nil
	}
	_, _, err := lookupUser(name, os.Geteuid())
	return err
}

// lookupUser returns the named account and the credential with which a process of the user euid
// switches to it. The credential is nil if no switch is needed.
func lookupUser(name string, euid int) (*user.User, *syscall.Credential, error) {
	account, err := user.Lookup(name)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot run commands as %q: %w; create the account or correct the name", name, err)
	}
	if account.Uid == strconv.Itoa(euid) {
		return account, nil, nil
	}
	if euid != 0 {
		return nil, nil, fmt.Errorf("cannot run commands as %q: only root can switch users, and this process has uid %d; "+
			"start it as root or as %q", name, euid, name)
	}

	groups, err := account.GroupIds()
	if err != nil {
		return nil, nil, fmt.Errorf("cannot run commands as %q: list its groups: %w", name, err)
	}

	var ids []uint32
	for _, text := range append([]string{account.Uid, account.Gid}, groups...) {
		id, err := strconv.ParseInt(text, 10, 64) // On macOS, nobody has the id -2.
		if err != nil {
			return nil, nil, fmt.Errorf("cannot run commands as %q: its user or group id %q is not a number", name, text)
		}
		ids = append(ids, uint32(id))
	}
	return account, &syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}, nil
}

// setUser makes cmd run as the named user, as described at Command.User.
func setUser(cmd *exec.Cmd, name string) error {
	account, credential, err := lookupUser(name, os.Geteuid())
	if err != nil {
		return err
	}

	home := account.HomeDir
	for _, entry := range cmd.Env {
		if value, ok := strings.CutPrefix(entry, "HOME="); ok {
			home = value
		}
	}

	cmd.SysProcAttr.Credential = credential
	if credential != nil {
		withholdDescriptors(cmd)
	}

	cmd.Env = append(cmd.Env, "HOME="+home, "LOGNAME="+account.Username, "USER="+account.Username)
	cmd.Dir = "/" // System accounts often have no home directory.
	if info, err := os.Stat(home); err == nil && info.IsDir() {
		cmd.Dir = home
	}
	return nil
}

// inRootDirectory returns a copy of cmd that starts in /. A Cmd cannot be reused after a failed start.
func inRootDirectory(cmd *exec.Cmd) *exec.Cmd {
	return &exec.Cmd{
		Path:        cmd.Path,
		Args:        cmd.Args,
		Env:         cmd.Env,
		Dir:         "/",
		Stdin:       cmd.Stdin,
		Stdout:      cmd.Stdout,
		Stderr:      cmd.Stderr,
		ExtraFiles:  cmd.ExtraFiles,
		SysProcAttr: cmd.SysProcAttr,
	}
}
