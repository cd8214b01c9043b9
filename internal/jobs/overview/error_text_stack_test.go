package overview

import (
	"os"
	"strings"
	"testing"
)

// stackSamples returns the samples of testdata/stacks.txt by name. Each line of a sample starts with
// "+" if TrimStacks must keep it, or with "-" if TrimStacks must remove it.
func stackSamples(t *testing.T) map[string]string {
	data, err := os.ReadFile("testdata/stacks.txt")
	if err != nil {
		t.Fatal(err)
	}

	samples := map[string]string{}
	for _, section := range strings.Split(strings.TrimSuffix(string(data), "\n"), "\n=== ")[1:] {
		name, sample, _ := strings.Cut(section, "\n")
		samples[name] = sample
	}
	return samples
}

func TestTrimStacksRemovesOnlyFrames(t *testing.T) {
	for name, sample := range stackSamples(t) {
		var input, want []string
		for line := range strings.SplitSeq(sample, "\n") {
			input = append(input, line[1:])
			if line[0] == '+' {
				want = append(want, line[1:])
			}
		}

		if got, want := TrimStacks(strings.Join(input, "\n"), 0), strings.Join(want, "\n"); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestTrimStacksKeepsStartOfLastTrace(t *testing.T) {
	const frame, messages = "\n\tat A.load(A.java:9)", "export failed\nCaused by: disk full"
	const text = "export failed" + frame + "\nCaused by: disk full" + frame + frame + "\ndone"
	for keepBytes, want := range map[int]string{
		len(frame) - 1: messages + "\ndone",
		len(frame):     messages + frame + "\n\t…\ndone",
		2 * len(frame): messages + frame + frame + "\ndone",
	} {
		if got := TrimStacks(text, keepBytes); got != want {
			t.Errorf("keeping %d bytes: got %q, want %q", keepBytes, got, want)
		}
	}
}
