//go:build unix

package cli

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/base/version"
)

func TestCheckoutOfAnotherUserIsIgnored(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file to another user")
	}

	const other = 54321
	for _, c := range []struct {
		name               string
		dirOwner, modOwner int
		sudoUID            string
		isTrusted          bool
	}{
		{"own", 0, 0, "", true},
		{"caller of sudo", other, other, "54321", true},
		{"another user", other, other, "1000", false},
		{"go.mod in a shared directory", 0, other, "", false},
		{"directory of another user", other, 0, "", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			mod := filepath.Join(dir, "go.mod")
			must(t, os.WriteFile(mod, []byte("module "+version.Module), 0o644))
			must(t, os.Chown(mod, c.modOwner, -1))
			must(t, os.Chown(dir, c.dirOwner, -1))
			must(t, os.Mkdir(filepath.Join(dir, "below"), 0o755))
			t.Chdir(filepath.Join(dir, "below"))
			t.Setenv("SUDO_UID", c.sudoUID)

			root, err := ModuleRoot()
			must(t, err)
			if isUsed := root == dir; isUsed != c.isTrusted {
				t.Errorf("the checkout is used: %t, want %t", isUsed, c.isTrusted)
			}

			_, err = PluginFile("missing")
			if isReported := strings.Contains(err.Error(), "another user"); isReported == c.isTrusted {
				t.Errorf("the checkout is reported as ignored: %t, want %t", isReported, !c.isTrusted)
			}
		})
	}
}

// The README's demo relies on this when root runs it in another user's clone.
func TestProgramKnowsItsCheckout(t *testing.T) {
	if _, file, _, _ := runtime.Caller(0); !filepath.IsAbs(file) {
		t.Skip("-trimpath has removed the checkout's path")
	}

	root, err := ModuleRoot()
	must(t, err)
	if !isBuiltFrom(root) {
		t.Errorf("isBuiltFrom(%q) = false, want true", root)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
