package yamlkeys

import (
	"errors"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

func TestEach(t *testing.T) {
	known := []string{"name", "port"}
	for _, c := range []struct{ text, want, fault string }{
		{"name: x\nport: 1", "name=x port=1", ""},
		{"", "", ""},
		{"? {a: 1}\n: x", "", "line 1: a key must be a non-empty string"},
		{"'': x", "", "line 1: a key must be a non-empty string"},
		{"a: ~", "", ""},                     // walked one level down
		{"[&x {name: y}, *x]", "name=y", ""}, // the alias is walked
		{"nmae: x", "", `line 1: unknown key "nmae"; did you mean "name"?`},
		{"name: x\nquite-another: y", "name=x", `line 2: unknown key "quite-another"; valid keys are name, port`},
		{"name: x\nname: y", "name=x", `line 2: duplicate key "name"`},
		{"- name", "", "line 1: expected a mapping of keys to values"},
		{"name: fault", "", "seen"},
	} {
		var doc yaml.Node
		if err := yaml.Unmarshal([]byte(c.text), &doc); err != nil {
			t.Fatal(err)
		}

		node := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}
		if len(doc.Content) > 0 {
			node = doc.Content[0]
		}
		if c.text == "a: ~" {
			node = node.Content[1] // the null value of a
		}
		if node.Kind == yaml.SequenceNode && len(node.Content) == 2 {
			node = node.Content[1] // the alias
		}

		var got []string
		err := Each(node, known, func(key string, value *yaml.Node) error {
			if value.Value == "fault" {
				return errors.New("seen")
			}
			got = append(got, key+"="+value.Value)
			return nil
		})
		text := ""
		if err != nil {
			text = err.Error()
		}

		if strings.Join(got, " ") != c.want || text != c.fault {
			t.Errorf("%q: got %q and %q; want %q and %q", c.text, got, text, c.want, c.fault)
		}
	}
}

func TestInto(t *testing.T) {
	type box struct{ Size int }
	type file struct {
		Name   string
		Boxes  map[string]box
		Own    box
		Words  []string
		Any    map[string]any
		Secret string `yaml:"-"`
	}

	for _, c := range []struct{ text, fault string }{
		{"{name: x, boxes: {a: {size: 1}, b: }, own: {size: 2}, words: [c], any: {d: [1]}}", ""},
		{"{naem: x}", `line 1: unknown key "naem"; did you mean "name"?`},
		{"{secret: x}", `unknown key "secret"; valid keys are name, boxes, own, words, any`},
		{"boxes:\n  a: {siez: 1}", `boxes: a: line 2: unknown key "siez"; did you mean "size"?`},
		{"boxes:\n  a: {size: large}", "boxes: a: size: line 2: "},
		{"own: 3", "own: line 1: expected a mapping"},
	} {
		doc, err := Document([]byte(c.text))
		if err != nil {
			t.Fatal(err)
		}

		var got file
		switch err := Into(doc, &got); {
		case c.fault != "":
			if err == nil || !strings.Contains(err.Error(), c.fault) {
				t.Errorf("%q: %v; want %q", c.text, err, c.fault)
			}
		case err != nil:
			t.Errorf("Into(%q): %v", c.text, err)
		case got.Name != "x":
			t.Errorf("Name = %q, want x", got.Name)
		case len(got.Boxes) != 2 || got.Boxes["a"].Size != 1:
			t.Errorf("Boxes = %+v, want two, and a of size 1", got.Boxes)
		case got.Own.Size != 2:
			t.Errorf("Own.Size = %d, want 2", got.Own.Size)
		case got.Words[0] != "c":
			t.Errorf("Words = %q, want c first", got.Words)
		case len(got.Any) != 1:
			t.Errorf("Any = %v, want one key", got.Any)
		}
	}
}
