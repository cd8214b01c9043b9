//go:build windows

// Package windowstest is the smoke test for Windows. It checks what a type check cannot: that
// plugin processes start, are protected and end, and that the commands can use them.
//
// scripts/windows.sh builds the programs and runs the test, under Wine unless the system is Windows.
package windowstest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/windows"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

const (
	envRole = "SMOKE_ROLE" // a key of roles
	envDir  = "SMOKE_DIR"  // a temporary directory of the test
)

// roles are the programs that this binary runs instead of the tests.
var roles = map[string]func() error{
	"recording plugin":    serveRecordingPlugin,
	"crashing plugin":     crashAndLeaveChild,
	"child":               waitForEndOfTest,
	"idle service":        runIdleService,
	"interrupted service": runInterruptedService,
}

func TestMain(m *testing.M) {
	// An embedded plugin has the service's environment until it calls Embed. Removing the role keeps
	// the plugin from becoming a second service.
	role := roles[os.Getenv(envRole)]
	os.Unsetenv(envRole)

	if role == nil {
		storekit.Embed(sqlitestore.New)
		os.Exit(m.Run())
	}
	if err := role(); err != nil {
		log.Fatal(err)
	}
}

// serveRecordingPlugin serves SQLite. It writes its handshake and the backend's environment to
// files of those names in envDir.
func serveRecordingPlugin() error {
	dir := os.Getenv(envDir)
	handshake, err := os.Create(filepath.Join(dir, "handshake"))
	if err != nil {
		return err
	}

	reader, writer, err := os.Pipe()
	if err != nil {
		return err
	}
	go io.Copy(io.MultiWriter(handshake, os.Stdout), reader)
	os.Stdout = writer

	storekit.Embed(func(env storekit.Env) storekit.Backend {
		variables := strings.Join(os.Environ(), "\n")
		if err := os.WriteFile(filepath.Join(dir, "environment"), []byte(variables), 0o600); err != nil {
			log.Fatal(err)
		}
		return sqlitestore.New(env)
	})
	return errors.New("the process was not started as a plugin")
}

// crashAndLeaveChild fails after it has started a child that keeps the output pipes open.
func crashAndLeaveChild() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}

	child := exec.Command(self)
	child.Env = append(os.Environ(), envRole+"=child")
	child.Stdout = os.Stdout
	child.Stderr = os.Stderr
	if err := child.Start(); err != nil {
		return err
	}
	return errors.New("deliberate crash")
}

// waitForEndOfTest returns when the test has removed envDir.
func waitForEndOfTest() error {
	for {
		if _, err := os.Stat(os.Getenv(envDir)); err != nil {
			return nil
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// openEmbedded opens the store in envDir, and prints the plugin's process ID.
func openEmbedded() (*storekit.Client, error) {
	storekit.Embed(sqlitestore.New)
	plugin, err := storekit.Open(context.Background(), storekit.Plugin{URL: storeURL(os.Getenv(envDir))})
	if err != nil {
		return nil, err
	}

	fmt.Println(plugin.PID())
	return plugin, nil
}

func runIdleService() error {
	plugin, err := openEmbedded()
	if err != nil {
		return err
	}
	defer plugin.Close()

	return waitForEndOfTest()
}

// runInterruptedService runs a job during which Ctrl-C is pressed. It prints the plugin's process ID
// before the scheduler starts and after it has stopped.
func runInterruptedService() error {
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	// A process inherits that Ctrl-C is disabled, as it may be under a CI agent. This call enables it.
	windows.NewLazySystemDLL("kernel32.dll").NewProc("SetConsoleCtrlHandler").Call(0, 0)

	plugin, err := openEmbedded()
	if err != nil {
		return err
	}
	defer plugin.Close()

	scheduler, err := core.New(plugin, core.Options{Grace: time.Minute})
	if err != nil {
		return err
	}
	err = scheduler.Add(core.Job{
		Name:     "interrupted",
		Schedule: core.Every(5 * time.Second),
		Handler: func(context.Context, core.Run) error {
			// Group 0 is every process that shares this console.
			if err := windows.GenerateConsoleCtrlEvent(windows.CTRL_C_EVENT, 0); err != nil {
				log.Fatalf("sending Ctrl-C: %v", err)
			}
			<-interrupted.Done()
			return nil
		},
	})
	if err != nil {
		return err
	}

	if err := scheduler.Run(interrupted); err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	fmt.Println(plugin.PID())
	return nil
}

// storeURL returns the URL of a store in dir, in the form sqlite:///C:/dir/store.db.
func storeURL(dir string) string {
	return "sqlite:///" + filepath.ToSlash(dir) + "/store.db"
}
