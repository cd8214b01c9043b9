package subject

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
)

func TestParseSettings(t *testing.T) {
	s, err := ParseSettings([]byte(`
# a comment
variants:
  default:
    kind: lease
    config:
      path: ${tmp}/a/${tmp}
      size: 3
      fast: true
      hosts: ["${tmp}x", b]
  bare:
`))
	if err != nil {
		t.Fatal(err)
	}

	name, v, err := s.Pick("")
	if err != nil || name != "default" || v.Kind != store.KindLease {
		t.Errorf("Pick of the default variant = %s, %+v, %v; want default, of kind lease", name, v, err)
	}
	want := map[string]any{"path": "/t/a//t", "size": 3, "fast": true, "hosts": []any{"/tx", "b"}}
	if got := expand(v.Config, map[string]string{tmpName: "/t"}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v; want %v", got, want)
	}

	name, v, err = s.Pick("bare")
	if err != nil || name != "bare" {
		t.Fatalf("Pick(bare) = %q, %v; want bare", name, err)
	}
	if v.Kind != 0 || len(v.Config) != 0 {
		t.Errorf("Pick(bare) = %+v, want an empty variant", v)
	}

	if _, _, err := s.Pick("other"); err == nil || !strings.Contains(err.Error(), `"other"; known are bare, default`) {
		t.Errorf("Pick(other) returned %v; want an error that lists the known variants", err)
	}
}

func TestSettingsErrors(t *testing.T) {
	for text, want := range map[string]string{
		"variants:\n  default:\n---\nvariants:\n": "a second document begins",
		"":                                       "the file is empty",
		"variants:":                              "there is no variant",
		"- a":                                    "line 1: expected a mapping",
		"varaints: {a: {}}":                      `line 1: unknown key "varaints"; did you mean "variants"?`,
		"variants: {a: {confg: {}}}":             `unknown key "confg"; did you mean "config"?`,
		"variants:\n  a: {kind: leas}":           `line 2: store: unknown kind "leas"; valid values are lease, claim-only`,
		"variants: {a: {}, a: {}}":               `"a"`,
		"variants: {a: {config: {p: '${tpm}'}}}": `unknown placeholder "${tpm}"`,
		"variants: {a: {config: {p: ['${x}']}}}": `unknown placeholder "${x}"`,
		"variants: {a: 3}":                       "expected a mapping",
		"program: ../x":                          `program is "../x"; it must be the name of a file`,
		"\tx":                                    "yaml",
		"variants: {a: {config: {u: '${s}'}}}\ncontainers: {r: {image: i, port: 1}}": `unknown placeholder "${s}"; known are r, tmp`,
		"containers: {r: {image: i, port: 1, disk: {preload: true, stall: [a]}}}":    "disk has both preload and stall",
		"containers: {r: {image: i}}":                                                  `container "r" needs an image and a port`,
		"containers: {r: {imgae: i, port: 1}}":                                         `unknown key "imgae"; did you mean "image"?`,
		"containers: {r: {image: i, port: x}}":                                         "port",
		"containers: {r: {image: i, port: 1, space: {take: [a]}}}":                     "a shortage needs the commands take and give",
		"containers: {r: {image: i, port: 1, space: {idle: 3, give: [a], take: [b]}}}": "a shortage needs",
		"containers: {r: {image: i, port: 1, connections: {idel: 3}}}":                 `unknown key "idel"; did you mean "idle"?`,
		"variants: {a: {small: {p: '${smal}'}}}":                                       `unknown placeholder "${smal}"`,
		"containers: {tmp: {image: i, port: 1}}":                                       `"tmp" is not a valid container name`,
		"containers: {r: {image: i, port: 1, env: {A: '${q.ip}'}}}":                    `unknown placeholder in "${q.ip}"`,
		"containers: {r: {image: i, port: 1, env: {A: '${r.ip}'}}}":                    `unknown placeholder in "${r.ip}"`,
	} {
		if _, err := ParseSettings([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v; want one with %q", text, err, want)
		}
	}
}

func TestContainersOfSettings(t *testing.T) {
	s, err := ParseSettings([]byte(`
variants:
  default:
    config: {url: "redis://${cache}/0", hosts: ["${cache}", "${tmp}"]}
containers:
  cache: {image: redis-8.8, port: 6379, entrypoint: [sh], command: [a, b], ready: yes indeed}
  pool: {image: pgbouncer, port: 6432, env: {SERVER_HOST: "${cache.ip}"}}
`))
	if err != nil {
		t.Fatal(err)
	}

	want := containers.Spec{Image: "redis-8.8", Port: 6379, Entrypoint: []string{"sh"}, Command: []string{"a", "b"}, Ready: "yes indeed"}
	if got := s.Containers["cache"]; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}

	got := expand(s.Variants["default"].Config, map[string]string{"cache": "127.0.0.1:1", tmpName: "/t"})
	if want := map[string]any{"url": "redis://127.0.0.1:1/0", "hosts": []any{"127.0.0.1:1", "/t"}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestServersThatNeedEachOther checks that a dependency cycle causes an error, not a hang.
func TestServersThatNeedEachOther(t *testing.T) {
	s := Plugin{running: map[string]*containers.Container{}, specs: map[string]containers.Spec{
		"a": {Image: "x", Port: 1, Env: map[string]string{"H": "${b.ip}"}},
		"b": {Image: "x", Port: 1, Env: map[string]string{"H": "${a.ip}"}},
	}}
	if _, err := s.startContainer(t.Context(), "a", nil); err == nil || !strings.Contains(err.Error(), "have a circular dependency") {
		t.Errorf("startContainer returned %v; want an error about the dependency cycle", err)
	}
}

func TestReadSettings(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, SettingsFile)
	readVariant := func(wantName string) Variant {
		t.Helper()
		s, err := ReadSettings(file)
		if err != nil {
			t.Fatal(err)
		}

		name, v, err := s.Pick("")
		if err != nil || name != wantName {
			t.Fatalf("Pick = %q, %v; want %q", name, err, wantName)
		}
		return v
	}

	if v := readVariant("default"); v.Config != nil {
		t.Errorf("without a file: Config = %v, want nil", v.Config)
	}

	if err := os.WriteFile(file, []byte("variants: {only: {config: {a: 1}}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if v := readVariant("only"); v.Config["a"] != 1 {
		t.Errorf("with one variant: Config = %v, want a: 1", v.Config)
	}

	if err := os.WriteFile(file, []byte("nonsense"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadSettings(file); err == nil || !strings.Contains(err.Error(), file) {
		t.Errorf("the error must name the file: %v", err)
	}
}

func FuzzParseSettings(f *testing.F) {
	f.Add([]byte("variants:\n  default:\n    kind: lease\n    config:\n      path: ${tmp}/store.db\n"))
	f.Add([]byte("variants: {a: {config: {p: ['${x}', 3, {b: c}]}}}"))
	f.Add([]byte("a: &a [*a]"))

	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := ParseSettings(b)
		if err != nil {
			return
		}
		for name := range s.Variants {
			if _, v, err := s.Pick(name); err != nil {
				t.Errorf("variant %q exists, but Pick failed: %v", name, err)
			} else {
				expand(v.Config, map[string]string{tmpName: "/tmp"})
			}
		}
	})
}
