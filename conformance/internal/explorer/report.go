package explorer

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
)

// shownCalls is the number of calls that a failure lists. The attached file has all calls.
const shownCalls = 10

// call is a call that was answered.
type call struct {
	text     string
	subjects []string // the jobs that the request names, and keyPrefix if it names control records
}

// record logs a call, and observes the Now of its response.
func (e *explorer) record(c *kit.Client, now int64, request, response string, subjects ...string) {
	e.observeClock(now)
	e.calls = append(e.calls, call{fmt.Sprintf("%d. p%d: %s\n    -> %s", len(e.calls)+1, slices.Index(e.clients, c)+1, request, response), subjects})
}

// verify fails unless want, the result of a checker, is empty.
func (e *explorer) verify(subject, want string) {
	if want != "" {
		e.fail(subject, want)
	}
}

// fail ends the check because the last response broke a rule. It lists the recent calls about the subject.
func (e *explorer) fail(subject, want string) {
	if window := e.r.Description().Memory.Window; window > 0 && time.Since(e.started) > window-kit.Slack {
		e.r.Inconclusive("the calls took longer than the memory window of %s", kit.Wait(window))
	}
	var all, related []string
	for i, c := range e.calls {
		all = append(all, c.text)
		if slices.Contains(c.subjects, subject) || i == len(e.calls)-1 {
			related = append(related, c.text)
		}
	}
	e.r.Attach("calls.txt", []byte(strings.Join(all, "\n")+"\n"))
	e.r.ShowsCalls()
	text := fmt.Sprintf("the response to call %d breaks the rules:\nwant %s\nthe last related calls:\n%s",
		len(e.calls), want, strings.Join(related[max(0, len(related)-shownCalls):], "\n"))
	e.r.Fatalf("%s", strings.ReplaceAll(text, e.keyPrefix(), "…"))
}

// contrast formats an expected and an observed list, one element per line.
func contrast[T any](want, got []T) string {
	list := func(all []T) string {
		text := fmt.Sprint(len(all), " items")
		for _, item := range all {
			text += "\n    " + describe(item)
		}
		return text
	}
	return list(want) + "\n got " + list(got)
}

// describe formats a request or response with all fields that are not zero, because any of them can
// be the cause of a failure.
func describe[T any](message T) string {
	v := reflect.ValueOf(message)
	return v.Type().Name() + describeValue(v)
}

func describeValue(v reflect.Value) string {
	var parts []string
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if !v.Field(i).IsZero() {
				parts = append(parts, v.Type().Field(i).Name+": "+describeValue(v.Field(i)))
			}
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, describeValue(v.Index(i)))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case reflect.String:
		if v.Len() > 60 {
			return fmt.Sprintf("%.8q (%d bytes)", v.String(), v.Len())
		}
		return fmt.Sprintf("%q", v.String())
	case reflect.Array: // a claim id
		return fmt.Sprintf("%.8s", fmt.Sprint(v))
	}
	return fmt.Sprint(v)
}
