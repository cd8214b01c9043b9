package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/subject"
)

// make test must not compile C, also in the programs that its tests build.
func TestQuickTasksUsePureGoSQLite(t *testing.T) {
	t.Setenv("GOFLAGS", "")
	for _, task := range quickTasks([]task{{name: "sqlite/default", dir: ".", command: []string{"go", "test"}}}) {
		env := task.cmd(t.Context()).Env
		if flags := env[len(env)-1]; !strings.Contains(flags, "-tags=anarchon_modernc") {
			t.Errorf("%s runs with %s; want the tag anarchon_modernc", task.name, flags)
		}
	}
}

// TestVariants checks that allVariants finds the same variants as the suite's YAML parser, and that
// each variant waits for its server images.
func TestVariants(t *testing.T) {
	t.Chdir("../..")
	tasks, err := allVariants()
	if err != nil {
		t.Fatal(err)
	}
	needs := map[string][]string{}
	for _, v := range tasks {
		needs[v.name] = v.needs
	}
	found := 0
	for _, pattern := range pluginPatterns {
		files, err := filepath.Glob(filepath.Join(pattern, subject.SettingsFile))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			settings, err := subject.ReadSettings(file)
			if err != nil {
				t.Fatal(err)
			}
			for name := range settings.Variants {
				found++
				if _, ok := needs[pluginName(filepath.Dir(file))+"/"+name]; !ok {
					t.Errorf("%s has the variant %s, which has no task", file, name)
				}
			}
		}
	}
	if found != len(tasks) || found < 20 {
		t.Errorf("got %d tasks for %d variants", len(tasks), found)
	}
	for name, want := range map[string][]string{
		"sqlite/default": nil, "redis/valkey": {"valkey-9", "disk-stall"}, "postgres/pgbouncer": {"pgbouncer", "postgres-18", "disk-stall"},
		"nats/cluster": {"nats-2.15"}, "python-backend/default": {"python"}, "record-postgres/default": {"postgres-18-clock"},
	} {
		if got := needs[name]; !slices.Equal(got, want) {
			t.Errorf("%s needs %q, want %q", name, got, want)
		}
	}
}

// TestPlan checks the tasks and their order for each kind of target.
func TestPlan(t *testing.T) {
	t.Chdir("../..")
	all, err := plan([]string{"all"})
	if err != nil {
		t.Fatal(err)
	}
	if first := []string{all[0].name, all[1].name}; !slices.Equal(first, []string{"github.com/anarchon-go/anarchon/core/store", vet.name}) {
		t.Errorf("the first tasks are %q, want core/store and go vet", first)
	}
	for _, want := range []string{"github.com/anarchon-go/anarchon/core", "github.com/anarchon-go/anarchon/plugins/redis/redisstore", "go vet ./...", "examples/mongodb", "examples/mybackend", "examples/telemetry", "status/browsertest", "redis/default"} {
		if !slices.ContainsFunc(all, func(t task) bool { return t.name == want }) {
			t.Errorf("%s is not tested", want)
		}
	}
	if got := moduleTask("examples/mongodb", nil).needs; !slices.Equal(got, []string{"mongodb-8.0"}) {
		t.Errorf("examples/mongodb waits for %q, want its server's image", got)
	}
	onServers := slices.IndexFunc(all, func(t task) bool { return len(t.needs) > 0 })
	for i, task := range all {
		if isPackage := strings.HasPrefix(task.name, "github.com/"); isPackage && len(task.needs) == 0 && i > onServers {
			t.Errorf("task %s needs no server, so it must be ordered before %s, which does", task.name, all[onServers].name)
		}
		if task.noVet != (task.dir == ".") {
			t.Errorf("%s in %s has noVet = %t, want true only in the main module", task.name, task.dir, task.noVet)
		}
	}
	for pkg, want := range map[string][]string{
		"storekit": nil, "examples/singlefile": {"redis-8.6"},
		"conformance/scenarios": {"disk-stall", "mariadb-11.8", "nats-2.15", "postgres-18", "rabbitmq-4.3", "redis-8.6"},
	} {
		i := slices.IndexFunc(all, func(t task) bool { return t.name == "github.com/anarchon-go/anarchon/"+pkg })
		if slices.Sort(all[i].needs); !slices.Equal(all[i].needs, want) {
			t.Errorf("%s waits for %q, want %q", pkg, all[i].needs, want)
		}
	}
	for named, want := range map[string]string{
		"./core/store": "github.com/anarchon-go/anarchon/core/store", "redis/valkey": "redis/valkey", "sqlite": "sqlite/default",
		"race:./core,./core/store": "race ./core ./core/store", "make lint": "make lint", "./examples/mybackend": "examples/mybackend",
	} {
		if tasks, err := plan([]string{named, named}); err != nil || len(tasks) != 1 || tasks[0].name != want || tasks[0].noVet {
			t.Errorf("plan(%q) = %v, %v", named, tasks, err)
		}
	}
	if _, err := plan([]string{"redi"}); err == nil || !strings.Contains(err.Error(), `"redi" matches no target`) {
		t.Errorf("error = %v", err)
	}
	if _, err := os.Stat(images); err != nil {
		t.Error(err)
	}
}
