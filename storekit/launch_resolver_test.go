package storekit

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"
)

// envIsolated is set in a process that runInOwnProcess has started.
const envIsolated = "STOREKIT_TEST_ISOLATED"

// runInOwnProcess runs the body of a top-level test in a new process, so that the body can change
// process-wide state.
func runInOwnProcess(t *testing.T, body func()) {
	t.Helper()
	if os.Getenv(envIsolated) != "" {
		body()
		return
	}

	cmd := exec.CommandContext(t.Context(), selfPath(t), "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), envIsolated+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// fakeDNS is a service's resolver. It sends no queries, and fails with the name that it was given.
type fakeDNS struct{}

func (fakeDNS) Scheme() string { return "dns" }

func (fakeDNS) Build(target resolver.Target, _ resolver.ClientConn, _ resolver.BuildOptions) (resolver.Resolver, error) {
	return nil, errors.New("fakeDNS does not know " + target.Endpoint())
}

func setDefaultScheme() {
	resolver.Register(fakeDNS{})
	resolver.SetDefaultScheme("dns")
}

func wantPluginAndServiceResolver(t *testing.T, c *Client) {
	t.Helper()
	if _, err := c.Claim(t.Context(), claim("job")); err != nil {
		t.Errorf("Claim: %v", err)
	}

	conn, err := grpc.NewClient("orders", grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	err = conn.Invoke(t.Context(), "/Orders/List", nil, nil)
	wantErrorText(t, err, "fakeDNS does not know orders")
}

func TestStartWithDefaultSchemeOfService(t *testing.T) {
	runInOwnProcess(t, func() {
		setDefaultScheme()
		c := open(t, testPlugin(t, "plugin", nil))
		wantPluginAndServiceResolver(t, c)
	})
}

// A service may set the scheme after Open, for example in the constructor of a client.
func TestRestartWithDefaultSchemeOfService(t *testing.T) {
	runInOwnProcess(t, func() {
		log := newEventLog()
		p := testPlugin(t, "plugin", nil)
		p.OnEvent = log.add
		c := open(t, p)

		setDefaultScheme()
		first := c.PID()
		syscall.Kill(first, syscall.SIGKILL)
		log.await(t, "outcome of the restart", func(e Event) bool {
			if down, ok := e.(Down); ok && down.Failures > 1 {
				t.Fatalf("the restart failed: %v", down.Err)
			}
			return isReady(first)(e)
		})
		wantPluginAndServiceResolver(t, c)
	})
}
