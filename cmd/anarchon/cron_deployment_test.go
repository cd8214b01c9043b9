//go:build linux || darwin

package main

import (
	"bytes"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// cronPod holds the fields of the pod in examples/cron/deploy.yaml that the test checks.
type cronPod struct {
	TerminationSeconds int `yaml:"terminationGracePeriodSeconds"`
	Containers         []struct {
		Args      []string
		Env       []struct{ Name, Value string }
		Liveness  cronProbe `yaml:"livenessProbe"`
		Readiness cronProbe `yaml:"readinessProbe"`
		Mounts    []struct {
			Name string
			Path string `yaml:"mountPath"`
		} `yaml:"volumeMounts"`
	}
	Spread []struct {
		WhenUnsatisfiable string `yaml:"whenUnsatisfiable"`
	} `yaml:"topologySpreadConstraints"`
}

type cronProbe struct {
	Get struct{ Path, Port string } `yaml:"httpGet"`
}

// readCronDeployment returns the files of the example's ConfigMap, by name, and its Deployment's pod.
func readCronDeployment(t *testing.T) (map[string]string, cronPod) {
	t.Helper()
	text, err := os.ReadFile("../../examples/cron/deploy.yaml")
	if err != nil {
		t.Fatal(err)
	}

	var configMap struct{ Data map[string]string }
	var deployment struct {
		Spec struct{ Template struct{ Spec cronPod } }
	}
	documents := yaml.NewDecoder(bytes.NewReader(text))
	if err := errors.Join(documents.Decode(&configMap), documents.Decode(&deployment)); err != nil {
		t.Fatal(err)
	}
	return configMap.Data, deployment.Spec.Template.Spec
}

// mountVolume returns a directory that holds the files as the kubelet lays them out: each name
// is a symbolic link into ..data, which is a link to the current version.
func mountVolume(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "..1"), 0o755), os.Symlink("..1", filepath.Join(dir, "..data"))); err != nil {
		t.Fatal(err)
	}

	for name, text := range files {
		cmdtest.WriteFile(t, filepath.Join(dir, "..1", name), text)
		if err := os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestCronDeployment runs the daemon with the arguments, the volumes and the probes of
// examples/cron/deploy.yaml. It substitutes only the mount points, the address and the store.
func TestCronDeployment(t *testing.T) {
	t.Parallel()
	files, pod := readCronDeployment(t)
	container := pod.Containers[0]
	args, probe := container.Args, container.Liveness.Get
	ready := container.Readiness.Get
	if ready.Path != "/readyz" || ready.Port != probe.Port {
		t.Fatalf("the readiness probe is %+v, want /readyz on port %s, or a rollout would accept a pod without a store", ready, probe.Port)
	}
	if len(pod.Spread) != 1 || pod.Spread[0].WhenUnsatisfiable != "ScheduleAnyway" {
		t.Errorf("topologySpreadConstraints is %+v, want one with ScheduleAnyway", pod.Spread)
	}
	if !slices.Contains(args, "-watch") {
		t.Errorf("the arguments %q lack -watch, so an edit of the ConfigMap would have no effect", args)
	}

	listen := slices.Index(args, "-listen") + 1
	if want := net.JoinHostPort("0.0.0.0", probe.Port); args[listen] != want {
		t.Fatalf("the arguments %q lack -listen %s, so the kubelet cannot reach the probe", args, want)
	}
	args[listen] = "127.0.0.1:0"

	// Replace the mount points in the last argument, the crontab, and in the first variable, the store.
	dir := mountVolume(t, files)
	database := filepath.Join(t.TempDir(), "store.db")
	secret := mountVolume(t, map[string]string{"store": "sqlite://" + database})
	var env []string
	for _, mount := range container.Mounts {
		if name, ok := strings.CutPrefix(args[len(args)-1], mount.Path+"/"); ok && mount.Name == "crontab" {
			args[len(args)-1] = filepath.Join(dir, name)
		}
		if name, ok := strings.CutPrefix(container.Env[0].Value, "@"+mount.Path+"/"); ok && mount.Name == "store" {
			env = []string{container.Env[0].Name + "=@" + filepath.Join(secret, name)}
		}
	}
	if env == nil {
		t.Fatalf("%+v names no file of the volume store, so a pod would keep a rotated password", container.Env[0])
	}

	cmd := cronCommand(t, dir, env)
	cmd.Args = slices.Concat(cmd.Args[:1], args, []string{"-log-format", "json"})
	p := &cronProcess{Process: proc.Start(t, cmd), t: t, dir: dir}
	if status, body := p.request(probe.Path); status != http.StatusOK {
		t.Errorf("the probe %s responded with %d, want 200: %s", probe.Path, status, body)
	}
	p.Await("the readiness probe to succeed", func() bool {
		status, _ := p.request(ready.Path)
		return status == http.StatusOK
	})

	p.Signal(syscall.SIGTERM)
	p.AwaitSuccess()
	if _, err := os.Stat(database); err != nil {
		t.Errorf("the daemon did not use the store in %s: %v", container.Env[0].Name, err)
	}

	grace, err := time.ParseDuration(p.awaitLog("shutting down")["grace"].(string))
	if err != nil {
		t.Fatal(err)
	}
	const margin = 35 * time.Second // as docs/guides/cron.md requires
	if got := time.Duration(pod.TerminationSeconds) * time.Second; got < grace+margin {
		t.Errorf("terminationGracePeriodSeconds is %v, but a shutdown can take %v", got, grace+margin)
	}
}

// Programs such as ssh fail if the image's user has no entry in /etc/passwd.
func TestCronImageNamesItsUser(t *testing.T) {
	text, err := os.ReadFile("../../examples/cron/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}

	_, user, _ := strings.Cut(string(text), "\nUSER ")
	user, _, _ = strings.Cut(user, "\n")
	if !regexp.MustCompile(`:x:` + user + `:\S+ >>/etc/passwd`).Match(text) {
		t.Errorf("the Dockerfile does not add the user %s to /etc/passwd", user)
	}
}
