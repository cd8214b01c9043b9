package storekit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// fileReader is a backend whose Describe fails with the current contents of the files in its options.
type fileReader struct {
	Unimplemented
	cfg Config
}

func newFileReader(Env) Backend { return &fileReader{} }

func (*fileReader) Info() Info {
	return Info{Name: "reader", Version: "1.0.0", Options: []Option{
		{Name: "caFile", Type: TypeString},
		{Name: "ownFile", Type: TypeString},
		{Name: "user", Type: TypeString},
	}}
}

func (r *fileReader) Configure(_ context.Context, cfg Config) error {
	r.cfg = cfg
	return nil
}

func (r *fileReader) Describe(context.Context) (store.Description, error) {
	ca, _ := os.ReadFile(r.cfg.String("caFile"))
	own, _ := os.ReadFile(r.cfg.String("ownFile"))
	return store.Description{}, fmt.Errorf("%w: read <%s%s%s>", store.ErrInvalid, ca, own, r.cfg.Current("user"))
}

func TestRelativePathsAfterChdir(t *testing.T) {
	for name, test := range map[string]struct {
		option, value         string
		inProcess, deletesOld bool
	}{
		"plugin's own option":            {option: "ownFile", value: "../file"},
		"certificate":                    {option: "caFile", value: "../file"},
		"certificate, directory deleted": {option: "caFile", value: "../file", deletesOld: true},
		"certificate, in process":        {option: "caFile", value: "../file", inProcess: true},
		"@FILE":                          {option: "user", value: "@../file"},
		"@FILE, directory deleted":       {option: "user", value: "@../file", deletesOld: true},
		"@FILE, in process":              {option: "user", value: "@../file", inProcess: true},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			old := filepath.Join(root, "old")
			file := filepath.Join(root, "file")
			if err := errors.Join(os.Mkdir(old, 0o700), os.WriteFile(file, []byte("first"), 0o600)); err != nil {
				t.Fatal(err)
			}
			t.Chdir(old)
			t.Setenv("RUNTIME_DIRECTORY", ".") // the socket's path can be relative too

			events := newEventLog()
			p := testPlugin(t, "file reader", map[string]any{test.option: test.value})
			p.OnEvent = events.add
			if test.inProcess {
				p.Path = ""
				p.InProcess = newFileReader
			}
			c := open(t, p)

			t.Chdir(t.TempDir())
			if err := os.WriteFile(file, []byte("rotated"), 0o600); err != nil {
				t.Fatal(err)
			}
			if test.deletesOld {
				if err := os.RemoveAll(old); err != nil {
					t.Fatal(err)
				}
			}
			if !test.inProcess {
				first := c.PID()
				if err := syscall.Kill(first, syscall.SIGKILL); err != nil {
					t.Fatal(err)
				}
				events.await(t, "restart", isReady(first))
			}

			_, err := c.Describe(t.Context())
			if !strings.Contains(fmt.Sprint(err), "read <rotated>") {
				t.Errorf("got %v; want the backend to read %s", err, file)
			}
		})
	}
}
