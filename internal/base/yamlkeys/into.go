package yamlkeys

import (
	"fmt"
	"reflect"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Into decodes a mapping into the struct that to points to. The keys are the lower-case field
// names, except for fields tagged yaml:"-". Nested structs are decoded in the same way, and the
// checks of [Each] apply to each of them.
func Into(node *yaml.Node, to any) error { return into(node, reflect.ValueOf(to).Elem()) }

func into(node *yaml.Node, to reflect.Value) error {
	switch {
	case to.Kind() == reflect.Struct:
		return intoStruct(node, to)
	case to.Kind() == reflect.Map && to.Type().Elem().Kind() == reflect.Struct:
		return intoMapOfStructs(node, to)
	}

	if err := node.Decode(to.Addr().Interface()); err != nil {
		return fmt.Errorf("line %d: %w", node.Line, err)
	}
	return nil
}

func intoStruct(node *yaml.Node, to reflect.Value) error {
	fields := map[string]reflect.Value{}
	var known []string
	for i := range to.NumField() {
		if f := to.Type().Field(i); f.Tag.Get("yaml") != "-" {
			key := strings.ToLower(f.Name)
			fields[key] = to.Field(i)
			known = append(known, key)
		}
	}

	return Each(node, known, func(key string, value *yaml.Node) error {
		if err := into(value, fields[key]); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		return nil
	})
}

func intoMapOfStructs(node *yaml.Node, to reflect.Value) error {
	to.Set(reflect.MakeMap(to.Type()))
	return Each(node, nil, func(key string, value *yaml.Node) error {
		element := reflect.New(to.Type().Elem()).Elem()
		err := into(value, element)
		to.SetMapIndex(reflect.ValueOf(key), element)
		if err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		return nil
	})
}
