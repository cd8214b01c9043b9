package conformance

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/preflight"
	"github.com/anarchon-go/anarchon/conformance/internal/subject"
	"github.com/anarchon-go/anarchon/internal/harness/containers/images"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

// imagesScript provides images. go test runs in the package's directory.
const imagesScript = "../scripts/images.sh"

// provideImages pulls or builds the images that the variant lacks. If the script fails or cannot
// run, as on Windows or in the module cache, provideImages prints the reason and returns. Loading
// the plugin then reports the images that are still missing.
//
// The time counts towards -timeout. Providing them in TestMain would not avoid that, because the go
// command kills a test binary shortly after the timeout, without an explanation.
func provideImages(t *testing.T, o Options) {
	t.Helper()
	names := missingImages(t.Context(), o.subject())
	if len(names) == 0 {
		return
	}

	ctx, stop := launchContext(t, o.wait())
	defer stop(nil)
	console := openConsole(t)
	console.Printf("pulling or building the missing images, which can take minutes: %s", strings.Join(names, " "))
	startTime := time.Now()

	// At the timeout only the script's main process is killed. The image in progress is completed
	// in the background, and the next run uses it. The wrapper gives the script a pipe of its own,
	// because the go command would wait for a process that has inherited its output.
	cmd := exec.CommandContext(ctx, imagesScript, names...)
	cmd.Stdout = struct{ io.Writer }{console.Writer()}
	cmd.Stderr = cmd.Stdout
	cmd.WaitDelay = time.Second
	err := cmd.Run()

	names = missingImages(t.Context(), o.subject())
	switch {
	case len(names) == 0:
		console.Printf("the images are ready after %.0f s; later runs reuse them", time.Since(startTime).Seconds())
	case ctx.Err() != nil:
		const reason = "the go test timeout expired before the images were ready"
		inconclusive.Fatalf(t, "error: %s; repeat the command, which keeps what was built, or first run: make images IMAGES='%s'\n%s",
			reason, strings.Join(names, " "), failureLine(label(o.Plugin, o.Variant), "no check: error: "+reason))
	case err != nil:
		console.Printf("scripts/images.sh did not provide the images: %v", err)
	}
}

// missingImages returns the names in conformance/images that the variant needs and the engine
// lacks. It ignores errors, because [subject.Load] reports them.
func missingImages(ctx context.Context, o subject.Options) []string {
	dir, err := subject.Find(o.Path)
	if err != nil {
		return nil
	}
	if st, err := os.Stat(dir); err == nil && !st.IsDir() {
		dir = filepath.Dir(dir)
	}

	settings, err := subject.ReadSettings(filepath.Join(dir, subject.SettingsFile))
	if err != nil {
		return nil
	}
	_, variant, err := settings.Pick(o.Variant)
	if err != nil {
		return nil
	}

	err = preflight.RequireImages(ctx, settings.Containers, variant.Config, o.Config)
	if missing, ok := errors.AsType[*images.MissingError](err); ok {
		return missing.Names
	}
	return nil
}

// cloneWithScript changes into the package's directory in an imitation of a clone, whose
// scripts/images.sh runs the given commands. It returns a plugin whose variant needs two missing
// images, and their names. The command "provide NAME" creates an empty image.
func cloneWithScript(t *testing.T, commands string) (plugin, first, second string) {
	t.Helper()
	kitTest(t)
	skipUnderShort(t)
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot execute scripts/images.sh")
	}
	containertest.Need(t)
	for _, program := range []string{"bash", "docker"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("the imitation of scripts/images.sh needs %s", program)
		}
	}

	prefix := "test-" + strings.ToLower(rand.Text())
	first, second = prefix+"-a", prefix+"-b"
	t.Cleanup(func() { // either image may not exist
		_ = exec.Command("docker", "rmi", images.Reference(first), images.Reference(second)).Run()
	})
	plugin = pluginWithSettings(t, fmt.Sprintf(`
containers:
  pooler: {image: %s, port: 1, env: {DB: "${db.ip}"}}
  db: {image: %s, port: 1}
variants: {default: {config: {namespace: "${pooler}"}}}`, first, second))

	root := t.TempDir()
	for _, dir := range []string{"conformance", "scripts"} {
		if err := os.Mkdir(filepath.Join(root, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(filepath.Join(root, "conformance"))

	script := "#!/usr/bin/env bash\n" + `provide() { head -c 1024 /dev/zero | docker import - "anarchon/$1:local"; }` + "\n" + commands
	if err := os.WriteFile(imagesScript, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return plugin, first, second
}

func TestFirstRunProvidesImagesAndContinues(t *testing.T) {
	plugin, first, second := cloneWithScript(t, `echo "script got $*"; provide "$1"; provide "$2"`)

	// The empty image cannot start, so the error about its container shows that the run continued.
	out, _ := execPlain(t, "-plugin", plugin)
	wantOutput(t, out, "script got "+first+" "+second+"\n", "the images are ready", "container of "+images.Reference(second))

	if out, _ := execPlain(t, "-plugin", plugin); strings.Contains(out, "script got") {
		t.Errorf("the second run called the script again:\n%s", out)
	}
}

func TestFailedScriptNamesImagesStillMissing(t *testing.T) {
	plugin, _, second := cloneWithScript(t, `provide "$1"; echo "no mirror" >&2; exit 1`)

	out, _ := execPlain(t, "-plugin", plugin)
	wantOutput(t, out, "no mirror", "make images IMAGES='"+second+"'")
}

func TestScriptThatCannotRunNamesAllImages(t *testing.T) {
	plugin, first, second := cloneWithScript(t, "")
	if err := os.Chmod(imagesScript, 0o400); err != nil { // as in the module cache
		t.Fatal(err)
	}

	out, _ := execPlain(t, "-plugin", plugin)
	wantOutput(t, out, "permission denied", "make images IMAGES='"+first+" "+second+"'")
}

func TestTimeoutEndsWaitForImages(t *testing.T) {
	// The subshell outlives the script, as a build does, and ends when its output is closed.
	plugin, first, second := cloneWithScript(t, `(while echo building; do sleep 0.2; done); true`)

	timeout := timeToReport + 2*time.Second
	out, _ := execPlain(t, "-plugin", plugin, "-test.run=TestConformance/claim", "-test.timeout="+timeout.String())
	wantOutput(t, out, "timeout expired before the images were ready", "make images IMAGES='"+first+" "+second+"'")
}

// anarchon conform, anarchon scenarios and Run all load the plugin with subject.Load.
func TestLoadProvidesNoImage(t *testing.T) {
	plugin, first, second := cloneWithScript(t, `provide "$1"; provide "$2"`)

	_, err := subject.Load(t.Context(), subject.Options{Path: plugin})
	wantOutput(t, fmt.Sprint(err), "make images IMAGES='"+first+" "+second+"'")
}
