//go:build linux || darwin

package shell

import (
	"os"
	"os/exec"
	"testing"
)

func TestOnlyOwnUserInheritsDescriptors(t *testing.T) {
	if err := CheckUser("daemon"); err != nil || os.Geteuid() != 0 {
		t.Skip("this test needs root and the account daemon")
	}

	// Repeat the test in a process that has inherited the descriptors 3 and 7.
	const childVariable = "SHELL_TEST_HAS_DESCRIPTORS"
	if os.Getenv(childVariable) == "" {
		file, err := os.Open(os.DevNull)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()

		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), childVariable+"=1")
		cmd.ExtraFiles = []*os.File{file, nil, nil, nil, file}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}

	f := newFixture(t)
	for _, name := range []string{"daemon", "root", ""} {
		for _, fd := range []string{"0", "3", "7"} {
			err := f.run(Command{User: name, Script: "cat <&" + fd})
			want := name != "daemon" || fd == "0"
			if canRead := err == nil; canRead != want {
				t.Errorf("user %q can read descriptor %s: %t (%v), want %t", name, fd, canRead, err, want)
			}
		}
	}
}
