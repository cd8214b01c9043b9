package explorer

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

// shownCalls is the number of calls that a failure lists. The attached file has all calls.
const shownCalls = 10

// butGot separates the expected value from the observed one in the result of a checker. Without it,
// the observed value is the whole response.
const butGot = "\n got "

// call is a call that was answered, or a wait, which has only a request.
type call struct {
	namespace         string
	process           int // from 1
	request, response string
	subjects          []string // the jobs that the request names, and sequence.prefix if it names control records
}

func (c call) isWait() bool { return c.response == "" }

func (c call) heading() string {
	return fmt.Sprintf("namespace %s, process %d: %s", c.namespace, c.process, c.request)
}

func countCalls(calls []call) int { return len(slices.DeleteFunc(slices.Clone(calls), call.isWait)) }

func formatCalls(calls []call) string {
	var b strings.Builder
	for _, c := range calls {
		if c.isWait() {
			fmt.Fprintf(&b, "  %s\n", c.request)
		} else {
			fmt.Fprintf(&b, "  %s\n    -> %s\n", c.heading(), c.response)
		}
	}
	return b.String()
}

// record logs a call, and observes the Now of its response.
func (e *explorer) record(now int64, request, response string, subjects ...string) {
	e.observeClock(now)
	e.calls = append(e.calls, call{
		namespace: e.namespace,
		process:   e.actions[len(e.actions)-1].process + 1,
		request:   request,
		response:  response,
		subjects:  subjects,
	})
}

// violation is a wrong response to the last call of a sequence.
type violation struct {
	*explorer        // of the namespace that received the response
	rule      string // id of the promise that the response contradicts
	subject   string // as in call.subjects
	want      string
}

// verify fails unless want, the result of a checker, is empty.
func (e *explorer) verify(rule, subject, want string) {
	if want != "" {
		e.fail(rule, subject, want)
	}
}

// fail ends the sequence, by a panic that catch recovers, because the last response broke a rule.
func (e *explorer) fail(rule, subject, want string) {
	if window := e.r.Description().Memory.Window; window > 0 && time.Since(e.started) > window-kit.Slack {
		e.r.Inconclusive("the calls took longer than the memory window of %s", kit.Wait(window))
	}
	panic(&violation{explorer: e, rule: rule, subject: subject, want: want})
}

// catch calls send, and returns the violation that ended it, or nil.
func catch(send func()) (v *violation) {
	defer func() {
		p := recover()
		v, _ = p.(*violation)
		if v == nil && p != nil {
			panic(p)
		}
	}()

	send()
	return nil
}

// report makes v the result of the check: the failing call, and then the calls that led to it.
// original is the violation that the exploration found.
func (v *violation) report(original *violation) {
	last := v.calls[len(v.calls)-1]
	earlier := slices.Clone(v.calls[:len(v.calls)-1])

	heading := fmt.Sprintf("shrunk from %d calls to %d", countCalls(original.calls), countCalls(v.calls))
	if v == original {
		heading = fmt.Sprintf("call %d failed, but no replay did, so only related calls are listed", countCalls(v.calls))
		earlier = slices.DeleteFunc(earlier, func(c call) bool { return !slices.Contains(c.subjects, v.subject) })
	}
	if len(earlier) > shownCalls {
		heading += fmt.Sprintf("; the last %d steps before the failing call:", shownCalls)
		earlier = earlier[len(earlier)-shownCalls:]
	} else if len(earlier) > 0 {
		heading += "; before the failing call:"
	}

	values, fields, marked := strings.Cut(v.want, differsIn)
	want, got, _ := strings.Cut(values, butGot)
	got = cmp.Or(got, last.response)
	if marked {
		got += differsIn + fields
	}

	text := fmt.Sprintf("%s\nexpected: %s\nobserved: %s\n%s\n%s", last.heading(), want, got, heading, formatCalls(earlier))
	v.r.Violated(v.rule, strings.TrimSpace(strings.ReplaceAll(text, v.prefix, "…")))
}

// contrast formats the first difference between an expected and an observed list.
func contrast[T any](want, got []T, agrees func(want, got T) bool) string {
	i := 0
	for i < min(len(want), len(got)) && agrees(want[i], got[i]) {
		i++
	}

	item := func(all []T) string {
		if i == len(all) {
			return fmt.Sprintf("a list of length %d", len(all))
		}
		return fmt.Sprintf("a list of length %d whose item %d is %s", len(all), i+1, describe(all[i]))
	}
	text := item(want) + butGot + item(got)
	if i < min(len(want), len(got)) {
		text += markFields(want[i], got[i], agrees)
	}
	return text
}

func describeResult[T any](response T, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	return describe(response)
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
