package textutil

import (
	"errors"
	"testing"
)

func TestDecode(t *testing.T) {
	for name, test := range map[string]struct {
		content string
		want    string
		wantErr error
	}{
		"empty":             {},
		"UTF-8":             {content: "é\r\n", want: "é\r\n"},
		"binary":            {content: "\xff\x00a", want: "\xff\x00a"},
		"UTF-8 with a mark": {content: "\ufeffa\ufeff", want: "a\ufeff"},
		"UTF-16LE":          {content: "\xff\xfe\xe9\x00\x3d\xd8\x00\xde", want: "é😀"},
		"UTF-16BE":          {content: "\xfe\xff\x00\xe9\xd8\x3d\xde\x00", want: "é😀"},
		"only a mark":       {content: "\xff\xfe"},
		"truncated UTF-16":  {content: "\xff\xfea\x00b", wantErr: errNotUTF16},
		"UTF-32LE":          {content: "\xff\xfe\x00\x00a\x00\x00\x00", wantErr: errNotUTF16},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := Decode([]byte(test.content))
			if !errors.Is(err, test.wantErr) {
				t.Fatalf("error = %v, want %v", err, test.wantErr)
			}
			if got != test.want {
				t.Errorf("text = %q, want %q", got, test.want)
			}
		})
	}
}
