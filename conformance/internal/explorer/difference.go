package explorer

import (
	"reflect"
	"strings"
)

// differsIn precedes the names of the wrong fields at the end of the result of a checker.
const differsIn = "\ndiffers in: "

// mismatch formats an expected and an observed struct, and names the wrong fields.
func mismatch[T any](want, got T, agrees func(want, got T) bool) string {
	return describe(want) + butGot + describe(got) + markFields(want, got, agrees)
}

// markFields returns differsIn and the fields of got that agrees rejects, or "" if no single field
// is wrong. It tries one field at a time, so that it omits the differences that the protocol allows.
func markFields[T any](want, got T, agrees func(want, got T) bool) string {
	if !agrees(want, want) {
		return ""
	}

	var names []string
	trial := want
	var visit func(path string, field, observed reflect.Value)
	visit = func(path string, field, observed reflect.Value) {
		if field.Kind() == reflect.Struct {
			for i := range field.NumField() {
				visit(path+"."+field.Type().Field(i).Name, field.Field(i), observed.Field(i))
			}
			return
		}

		field.Set(observed)
		if !agrees(want, trial) {
			names = append(names, path[1:])
		}
		trial = want
	}
	visit("", reflect.ValueOf(&trial).Elem(), reflect.ValueOf(got))

	if names == nil {
		return ""
	}
	return differsIn + strings.Join(names, ", ")
}
