package storekit

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
	"github.com/anarchon-go/anarchon/storekit/internal/pluginlog"
)

// testLogger shows a test's log if the test fails.
func testLogger(t testing.TB) *slog.Logger {
	l := new(testlog.Buffer)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log:\n%s", l)
		}
	})
	return l.Logger()
}

func TestMalformedLogLines(t *testing.T) {
	log := new(testlog.Buffer)
	p := testPlugin(t, "odd stderr", nil)
	p.Logger = log.Logger()
	c := open(t, p)

	if _, err := c.Claim(t.Context(), claim("print:later")); err != nil {
		t.Error(err)
	}
	c.Close()

	for _, want := range []string{
		`level=INFO msg="{\"@message\":1}" plugin=fake`,
		`cut=true`,
		`level=INFO msg="printed later" plugin=fake stream=stdout`,
		`level=INFO msg="complained later" plugin=fake`,
		`level=INFO msg=configured plugin=fake password="" poolSize=2`,
	} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log does not contain %s", want)
		}
	}
	for line := range strings.Lines(log.String()) {
		if len(line) > 2*pluginlog.MaxLine {
			t.Errorf("a line of %d bytes", len(line))
		}
	}
}
