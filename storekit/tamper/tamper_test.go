package tamper

import (
	"context"
	"errors"
	"strings"
	"testing"
)

type fakeRecords struct{ closed *bool }

func (fakeRecords) Dump(context.Context) ([]string, error)    { return []string{"a", "b"}, nil }
func (fakeRecords) Unknown(context.Context) ([]string, error) { return []string{"later"}, nil }
func (fakeRecords) Newer(context.Context) error               { return errors.New("read only") }
func (b fakeRecords) Close() error                            { *b.closed = true; return nil }

func TestRun(t *testing.T) {
	for _, tc := range []struct{ what, in, out, fault string }{
		{"dump", `{"path": "x"}`, "a\nb\n", ""},
		{"unknown", `{"path": "x"}`, "later\n", ""},
		{"newer", `{"path": "x"}`, "", "read only"},
		{"damage", `{"path": "x"}`, "", `unsupported command "damage"`},
		{"dump", `{"path": 3}`, "", "as JSON from standard input"},
		{"dump", `{}`, "", "no path"},
	} {
		closed := false
		var out strings.Builder
		err := run(tc.what, strings.NewReader(tc.in), &out, func(_ context.Context, o struct{ Path string }) (Store, error) {
			if o.Path == "" {
				return nil, errors.New("no path")
			}
			return fakeRecords{&closed}, nil
		})

		if out.String() != tc.out {
			t.Errorf("%s of %s: output %q; want %q", tc.what, tc.in, out.String(), tc.out)
		}
		if (err == nil) != (tc.fault == "") || (err != nil && !strings.Contains(err.Error(), tc.fault)) {
			t.Errorf("%s of %s: error %v; want %q", tc.what, tc.in, err, tc.fault)
		}
		if opened := strings.Contains(tc.in, `"x"`); closed != opened {
			t.Errorf("%s of %s: closed %v; want %v", tc.what, tc.in, closed, opened)
		}
	}
}
