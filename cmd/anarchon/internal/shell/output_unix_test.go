//go:build linux || darwin

package shell

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestReadLines(t *testing.T) {
	full := strings.Repeat("a", maxLineBytes)
	for name, test := range map[string]struct {
		input string
		want  []string
	}{
		"line endings":       {"a\r\n\nb", []string{"a", "", "b"}},
		"control characters": {"\x1b[0m\x00\r\t\xff\u009bé\n", []string{`\x1b[0m\x00\x0d` + "\t" + `\xff\xc2\x9bé`}},
		"full line":          {full + "\nb\n", []string{full, "b"}},
		"long line":          {full + full + "b", []string{full, full, "b"}},
		"split character":    {full[1:] + "€", []string{full[1:], "€"}},
	} {
		var got []string
		readLines(strings.NewReader(test.input), func(line string) { got = append(got, line) })
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %.40q, want %.40q", name, got, test.want)
		}
	}
}

func TestTailIsBoundedText(t *testing.T) {
	for _, filler := range []string{"a", "€", "\x00", "\xff"} {
		var end tail
		for range 100 {
			end.Write([]byte(strings.Repeat(filler, 1000)))
		}
		end.Write([]byte("last\n"))

		got := lastText(end.String(), maxTailBytes)
		if limit := 2 * end.size(); len(end.data) > limit {
			t.Errorf("%q: kept %d bytes, want at most %d", filler, len(end.data), limit)
		}
		if limit := maxTailBytes + len("…"); len(got) > limit {
			t.Errorf("%q: returned %d bytes, want at most %d", filler, len(got), limit)
		}
		if !utf8.ValidString(got) || !strings.HasPrefix(got, "…") || !strings.HasSuffix(got, "last") {
			t.Errorf("%q: got %q, want valid text from an ellipsis to the last line", filler, got)
		}
	}
}

func TestErrorTailKeepsMessageOfLongStack(t *testing.T) {
	const message, frame = "panic: no such customer", "\nmain.load(0x1)\n\t/app/main.go:7 +0x1d"
	short := message + "\n\ngoroutine 1 [running]:" + frame
	for stderr, want := range map[string]string{short: short, short + strings.Repeat(frame, 100): message} {
		if got := errorTail(stderr, maxTailBytes, 0); got != want {
			t.Errorf("of %d bytes: got %q, want %q", len(stderr), got, want)
		}
	}
}
