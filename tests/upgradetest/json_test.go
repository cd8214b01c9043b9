package upgradetest

import (
	"encoding/json"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// jsonCases are run in this order in a [workspace], with -json.
var jsonCases = []struct{ command, args string }{
	{"next", "@daily"},
	{"doctor", "STORE -jobs bad.yaml"},
	{"plugin info", "sqlite STORE"},
	{"plugin info", "redis"},
	{"pause", "STORE done -for 1h -why test -yes"},
	{"runs", "STORE"},
	{"runs", "STORE done"},
	{"runs", "STORE running"},
	{"runs", "STORE -overview"},
	{"resume", "STORE done -yes"},
	{"stop", "STORE running -yes"},
	{"close", "STORE abandoned -yes"},
	{"forget", "STORE done -yes"},
	{"plugin bench", "sqlite -config path=jobs.db -for 1s -callers 2"}, // creates its own namespace
	{"certify", "STORE -jobs bad.yaml -scaled 2s"},
}

// TestJSONFields checks that the JSON output of each command has the fields that it had
// in the previous release, with the same types.
func TestJSONFields(t *testing.T) {
	t.Parallel()
	checkGolden(t, "json-fields", func(t *testing.T, v *version) facts {
		w := newWorkspace(t, v)
		found := facts{}
		for _, c := range jsonCases {
			r := w.try(t, c.command+" -json "+c.args)
			if r.stdout == "" {
				t.Errorf("%s: %s %s printed no JSON: %s", v.name, c.command, c.args, r.stderr)
			}
			found.addJSON(t, c.command, r.stdout)
		}

		observeInstance(t, w, found)
		run(t, w.dir, w.command, w.args("conform sqlite -config path=jobs.db -run ^claim/finished$ -report report")...)
		found.addJSON(t, "conform -report", readFile(t, filepath.Join(w.dir, "report", "conformance.json")))
		return found
	})
}

// observeInstance adds the fields that demo instance prints for one successful run, and
// the fields of trigger, which needs a running instance.
func observeInstance(t *testing.T, w *workspace, found facts) {
	cmd := exec.Command(w.command, w.args("demo instance STORE -json -lifeline -job tick,every=2s,takes=100ms -job idle,every=8760h,takes=100ms")...)
	cmd.Dir = w.dir
	instance := proc.Start(t, cmd)

	for {
		line := instance.Line()
		var event struct{ What string }
		if err := json.Unmarshal([]byte(line), &event); err != nil {
			t.Fatalf("demo instance printed %q: %v", line, err)
		}

		// Other events depend on timing.
		if slices.Contains([]string{"ready", "plugin", "claim", "started", "returned", "finish", "succeeded"}, event.What) {
			found.addJSON(t, "demo instance "+event.What, line)
		}
		if event.What == "succeeded" {
			break
		}
	}

	found.addJSON(t, "trigger", w.try(t, "trigger -json STORE idle -yes").stdout)
	instance.Stdin.Close()
	instance.AwaitSuccess()
}

// addJSON adds a fact for each field of the JSON values in output. The key holds the
// command and the field's path in the notation of jq, and the value lists the types seen.
func (f facts) addJSON(t *testing.T, command, output string) {
	t.Helper()
	for d := json.NewDecoder(strings.NewReader(output)); d.More(); {
		var value any
		if err := d.Decode(&value); err != nil {
			t.Fatalf("%s printed invalid JSON: %v\n%s", command, err, output)
		}
		f.addValue(command+": ", value)
	}
}

func (f facts) addValue(path string, value any) {
	kind := "null"
	switch value := value.(type) {
	case bool:
		kind = "bool"
	case float64:
		kind = "number"
	case string:
		kind = "string"
	case []any:
		kind = "array"
		for _, element := range value {
			f.addValue(path+"[]", element)
		}
	case map[string]any:
		kind = "object"
		for name, field := range value {
			f.addValue(path+"."+name, field)
		}
	}

	key := strings.TrimSpace(path)
	kinds := append(strings.Fields(f[key]), kind)
	slices.Sort(kinds)
	f[key] = strings.Join(slices.Compact(kinds), " ")
}

func TestAddJSON(t *testing.T) {
	got := facts{}
	got.addJSON(t, "c", `{"a": [{"b": 1}, {"b": null}], "c": true} {"c": "yes"}`)
	want := facts{"c:": "object", "c: .a": "array", "c: .a[]": "object", "c: .a[].b": "null number", "c: .c": "bool string"}
	if !maps.Equal(got, want) {
		t.Errorf("got\n%vwant\n%v", got, want)
	}
}
