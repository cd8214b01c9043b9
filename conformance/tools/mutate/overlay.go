package main

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// target is a set of source files to mutate.
type target struct {
	name, dir     string
	files, except []string // patterns of file names
}

const redisStore = "plugins/redis/redisstore"

var claimOnlyScripts = []string{"taken*.lua", "stream_*.lua", "script_*.lua", "idmp_*.lua"}

var targets = []target{
	{name: "redis lease", dir: redisStore + "/lua", files: []string{"*.lua"}, except: claimOnlyScripts},
	{name: "redis claim-only", dir: redisStore + "/lua", files: claimOnlyScripts},
	{name: "template", dir: "examples/mybackend", files: []string{"main.go"}},
	// contract.go and tamper.go are parts of the suite.
	{name: "record", dir: "storekit/record", files: []string{"*.go"}, except: []string{"*_test.go", "contract.go", "tamper.go"}},
}

// testers run concurrently, because checks mostly wait.
var testers = []testerSpec{
	{"plugins/redis", "default", []string{"redis lease"}},
	{"plugins/redis", "stream-id", []string{"redis claim-only"}},
	{"plugins/redis", "script", []string{"redis claim-only"}},
	{"plugins/redis", "idmp", []string{"redis claim-only"}},
	{"examples/mybackend", "default", []string{"template", "record"}},
	{"plugins/nats", "lease", []string{"record"}},
}

// switchSource is added to each mutated package. It selects the active mutant at run time.
//
//go:embed switch.go.txt
var switchSource string

// redisEdits add the switch to every script. They also shift the clock by the seconds in the key
// "clock", because no Redis image has a settable clock, and the clock checks would be skipped.
var redisEdits = []struct{ file, old, new string }{
	{"script.go", "b.WriteString(flags)", "b.WriteString(mutantScriptHeader(flags))"},
	{"lua/clock.lua", "redis.call('TIME')", shiftedTime},
	{"backend.go", `[]any{"time"}`, `[]any{"eval", "return ` + shiftedTime + `", 0}`},
}

const shiftedTime = "(function(t) return {tostring(t[1] + (tonumber(redis.pcall('GET', 'clock')) or 0)), t[2]} end)(redis.call('TIME'))"

// instrument returns the mutants of all targets, and the files that switch them on, by path.
func instrument() (all []mutant, files map[string]string, err error) {
	files = map[string]string{}
	addSwitch := func(dir, pkg string) {
		files[dir+"/mutant_switch.go"] = strings.Replace(switchSource, "PACKAGE", pkg, 1)
	}

	for _, t := range targets {
		entries, err := os.ReadDir(t.dir)
		if err != nil {
			return nil, nil, fmt.Errorf("%w; run the command in the root of the repository", err)
		}

		for _, e := range entries {
			matches := func(pattern string) bool {
				ok, _ := path.Match(pattern, e.Name())
				return ok
			}
			if !slices.ContainsFunc(t.files, matches) || slices.ContainsFunc(t.except, matches) {
				continue
			}

			p := path.Join(t.dir, e.Name())
			text, err := os.ReadFile(p)
			if err != nil {
				return nil, nil, err
			}

			s := &source{path: p, text: string(text), firstID: len(all) + 1}
			if path.Ext(p) == ".lua" {
				err = mutateLua(s)
			} else {
				var pkg string
				pkg, err = mutateGo(s)
				addSwitch(t.dir, pkg)
			}
			if err != nil {
				return nil, nil, err
			}

			files[p] = s.instrumented()
			for _, m := range s.mutants {
				m.target = t.name
				all = append(all, m)
			}
		}
	}

	for _, edit := range redisEdits {
		p := path.Join(redisStore, edit.file)
		text, err := os.ReadFile(p)
		if err != nil {
			return nil, nil, err
		}
		if !strings.Contains(string(text), edit.old) {
			return nil, nil, fmt.Errorf("%s no longer contains %s; update redisEdits", p, edit.old)
		}
		files[p] = strings.Replace(cmp.Or(files[p], string(text)), edit.old, edit.new, 1)
	}

	addSwitch(redisStore, "redisstore")
	return all, files, nil
}

// useOverlay writes files below dir, and makes every go command that this process starts use them
// in place of the originals.
func useOverlay(dir string, files map[string]string) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}

	var overlay struct{ Replace map[string]string }
	overlay.Replace = map[string]string{}
	for p, text := range files {
		to := filepath.Join(dir, strings.ReplaceAll(p, "/", "_"))
		if err := os.WriteFile(to, []byte(text), 0o600); err != nil {
			return err
		}
		overlay.Replace[filepath.Join(root, p)] = to
	}

	text, err := json.Marshal(overlay)
	if err != nil {
		return err
	}
	file := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return err
	}
	return os.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -overlay="+file)
}
