package rerun

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/storekit"
)

// shellRuns returns what the program receives when a shell runs command in another directory.
func shellRuns(t *testing.T, program, command string, env ...string) (string, error) {
	bin := t.TempDir()
	script := "#!/bin/sh\necho \"dir=$PWD TZ=$TZ seed=$ANARCHON_TEST_SEED\"; printf '<%s>' \"$@\"\n"
	if err := os.WriteFile(filepath.Join(bin, program), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}

	cmd := exec.Command("/bin/sh", "-c", command)
	cmd.Dir = bin
	cmd.Env = append(env, "PATH="+bin)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestShellReceivesTheSameRun(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "it's here")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	t.Setenv("TZ", "Asia/Tokyo")

	r := Run{
		Plugin: "./my backend", Variant: "v", Seed: 5, Observe: time.Hour,
		Config: map[string]string{"mode": "a $b", "url": "redis://hunter2"},
		Schema: []storekit.Option{{Name: "mode"}, {Name: "url", Secret: true}},
	}
	const flags = "<-seed><5><-variant><v><-observe><1h0m0s><-config><mode=a $b><-config><url=from the variable>"
	for _, tc := range []struct {
		program, command string
		want             []string
	}{
		{"anarchon", r.Conform("claim/running"), []string{"dir=" + dir + " TZ=Asia/Tokyo", "<conform><./my backend><-run><^claim/running$>" + flags}},
		{"go", r.GoTest("TestX", "claim/running", true), []string{
			"TZ=Asia/Tokyo", "<test><-C><" + dir + ">", "<-run><^TestX$/^claim$/^running$><-plugin><./my backend>" + flags,
		}},
		{"go", r.GoTest("TestX", "claim/running", false), []string{"TZ=Asia/Tokyo seed=5", "<test><-C><" + dir + ">", "<-run><^TestX$/^claim$/^running$>"}},
	} {
		out, err := shellRuns(t, tc.program, tc.command, "OPTION_URL=from the variable")
		for _, want := range tc.want {
			if err != nil || !strings.Contains(out, want) {
				t.Errorf("%s\nprinted %s, error %v\nwant %s", tc.command, out, err, want)
			}
		}
	}

	if out, err := shellRuns(t, "anarchon", r.Conform("claim/running")); err == nil || !strings.Contains(out, "OPTION_URL") {
		t.Errorf("without the secret, the shell printed %q; want an error that names the variable", out)
	}
}

func TestSecretsAreHidden(t *testing.T) {
	file := filepath.Join(t.TempDir(), "hunter2")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	schema := []storekit.Option{{Name: "declared", Secret: true}, {Name: "dsn"}, {Name: "apiKey"}}
	for _, tc := range []struct {
		name, value string
		shown       bool
	}{
		{"declared", "hunter2", false},
		{"declared", "@@hunter2", false},
		{"declared", "@hunter2", false},
		{"declared", "@" + file, true},
		{"unknown", "hunter2", false},
		{"apiKey", "hunter2", false},
		{"dsn", "db://me:hunter2@host", false},
		{"dsn", "host=h password=hunter2", false},
		{"dsn", "hunter2:5432", true},
	} {
		command := Run{Config: map[string]string{tc.name: tc.value}, Schema: schema}.Conform("a/b")
		if strings.Contains(command, "hunter2") != tc.shown {
			t.Errorf("%s=%s: want shown %v, got %s", tc.name, tc.value, tc.shown, command)
		}
	}
}
