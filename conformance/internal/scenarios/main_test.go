package scenarios

import (
	"os"
	"os/exec"
	"testing"
)

// envHost is the environment variable that makes this test binary run as an instance.
const envHost = "ANARCHON_SCENARIOS_HOST"

func TestMain(m *testing.M) {
	if os.Getenv(envHost) != "" {
		os.Exit(HostMain())
	}
	os.Exit(m.Run())
}

// instance returns a command that runs this test binary as an instance.
func instance() *exec.Cmd {
	cmd := exec.Command("/proc/self/exe")
	if self, err := os.Executable(); err == nil {
		cmd.Path = self
	}
	cmd.Env = append(os.Environ(), envHost+"=1")
	return cmd
}
