//go:build windows

package windowstest

import (
	"crypto/tls"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/windows"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

func TestPluginRefusesClientWithoutCertificate(t *testing.T) {
	dir := t.TempDir()
	open(t, pluginInRole("recording plugin", dir))

	const addressField = 3 // of go-plugin's handshake line
	address := strings.Split(readFile(t, dir, "handshake"), "|")[addressField]
	if !strings.HasPrefix(address, "127.0.0.1:") {
		t.Fatalf("the plugin listens on %s, want a loopback port", address)
	}

	t.Run("TLS", func(t *testing.T) {
		conn := tls.Client(dial(t, address), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
		if err := conn.Handshake(); err != nil {
			t.Fatalf("TLS handshake: %v", err)
		}

		// In TLS 1.3, the client receives the refusal only after its part of the handshake.
		wantRefusal(t, conn)
	})
	t.Run("plaintext", func(t *testing.T) {
		conn := dial(t, address)
		if _, err := io.WriteString(conn, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		wantRefusal(t, conn)
	})
}

func TestPluginInheritsNoSecret(t *testing.T) {
	t.Setenv("Service_Secret", "hunter2")
	t.Setenv("Listed_Variable", "wanted")

	for name, path := range map[string]string{"embedded": "", "separate": hostprog.Self().Path} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			plugin := pluginInRole("recording plugin", dir)
			plugin.Path = path
			plugin.Env = append(plugin.Env, "LISTED_VARIABLE")
			open(t, plugin)

			environment := "\n" + strings.ToLower(readFile(t, dir, "environment"))
			if strings.Contains(environment, "hunter2") {
				t.Error("the plugin has the variable Service_Secret, want it withheld")
			}
			for _, want := range []string{"listed_variable=wanted", "path=", "systemroot="} {
				if !strings.Contains(environment, "\n"+want) {
					t.Errorf("the plugin's environment lacks %q", want)
				}
			}
		})
	}
}

func TestPluginDiesWithItsHost(t *testing.T) {
	service := startService(t, "idle service", t.TempDir())
	pid, err := strconv.Atoi(service.Line())
	if err != nil {
		t.Fatal(err)
	}
	if !sigstop.Alive(pid) {
		t.Fatalf("plugin process %d is not running before its host is killed", pid)
	}

	service.Kill()
	await.Until(t, "the plugin to exit", func() bool { return !sigstop.Alive(pid) })
}

func TestPluginSurvivesCtrlC(t *testing.T) {
	dir := t.TempDir()
	service := startService(t, "interrupted service", dir)

	before := service.Line()
	if after := service.Line(); after != before {
		t.Errorf("the plugin's PID after Ctrl-C = %s, want that of the first process, %s", after, before)
	}
	service.AwaitSuccess()

	plugin := open(t, storekit.Plugin{URL: storeURL(dir)})
	history := await.Answer(t, plugin.History, store.HistoryRequest{Job: "interrupted", Limit: 1})
	if len(history.Attempts) == 0 {
		t.Fatal("the store has no attempt, want the interrupted one")
	}
	if got := history.Attempts[0].Status; got != store.StatusSuccess {
		t.Errorf("status of the interrupted attempt = %v, want %v", got, store.StatusSuccess)
	}
}

func TestCrashIsReportedWhileChildHoldsPipes(t *testing.T) {
	_, err := storekit.Open(t.Context(), pluginInRole("crashing plugin", t.TempDir()))
	if err == nil {
		t.Fatal("Open succeeded, want an error")
	}

	wantText(t, err.Error(), "exit status 1")
	wantText(t, err.Error(), "deliberate crash")
}

func TestSQLiteInProcess(t *testing.T) {
	plugin := open(t, storekit.Plugin{URL: storeURL(t.TempDir()), InProcess: sqlitestore.New})

	if _, err := plugin.History(t.Context(), store.HistoryRequest{Job: "hello", Limit: 1}); err != nil {
		t.Errorf("History: %v", err)
	}
}

func TestRefusedConnectionIsRecognized(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	listener.Close()

	_, err = net.Dial("tcp", listener.Addr().String())
	wantText(t, backend.Hint(err), "nothing listens there")
}

// pluginInRole describes a plugin that runs this binary in one of roles.
func pluginInRole(role, dir string) storekit.Plugin {
	return storekit.Plugin{URL: storeURL(dir), Env: []string{envRole + "=" + role, envDir + "=" + dir}}
}

// startService runs this binary in one of roles. The service has a hidden console of its own, so that
// its Ctrl-C does not reach the test.
func startService(t *testing.T, role, dir string) *proc.Process {
	t.Helper()
	cmd := hostprog.Self()
	cmd.Env = append(os.Environ(), envRole+"="+role, envDir+"="+dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_NO_WINDOW}
	return proc.Start(t, cmd)
}

func open(t *testing.T, plugin storekit.Plugin) *storekit.Client {
	t.Helper()
	client, err := storekit.Open(t.Context(), plugin)
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { client.Close() })
	return client
}

func dial(t *testing.T, address string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(await.Timeout))
	return conn
}

// wantRefusal checks that the server closes conn without the frame that a gRPC server sends to every
// client that it accepts.
func wantRefusal(t *testing.T, conn net.Conn) {
	t.Helper()
	const frameHeaderSize = 9

	switch _, err := io.ReadFull(conn, make([]byte, frameHeaderSize)); {
	case err == nil:
		t.Error("the plugin sent an HTTP/2 frame, want the connection closed")
	case os.IsTimeout(err):
		t.Error("the plugin kept the connection open, want it closed")
	default:
		t.Logf("refused with: %v", err)
	}
}

func readFile(t *testing.T, dir, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
