package sentinel

import (
	"io"
	"strings"
	"testing"
)

func TestElection(t *testing.T) {
	// A vote has a character for each Sentinel: the primary that it names, or "-" if it fails.
	// "!" reports the primary as unusable. want has the primary after each step.
	for _, c := range []struct{ name, steps, want string }{
		{"one Sentinel", "a b - a", "abba"},
		{"two Sentinels follow a switch", "aa ab ab a- bb", "abbbb"},
		{"a minority is outvoted", "abb cbb", "bb"},
		{"failover and back", "aaa abb bbb aab", "abba"},
		{"an outvoted Sentinel remains alone", "aaa abb a-- ab-", "abbb"},
		{"an outvoted Sentinel appears late", "-bb -b- ab-", "bbb"},
		{"the last Sentinel sees a failover", "aaa a-- b--", "aab"},
		{"the majority fails before it follows", "aaa baa b--", "aab"},
		{"different addresses of one server", "abc -bc abc", "aaa"},
		{"an unusable primary that is still named", "abb ab- !", "bbb"},
		{"an unusable primary that is no longer named", "ab -b !", "aab"},
		{"an unusable primary without Sentinels", "aaa --- !", "aaa"},
	} {
		t.Run(c.name, func(t *testing.T) {
			steps := strings.Fields(c.steps)
			w := NewWatcher(Config{})
			defer w.Close()
			for range steps[0] {
				w.voters = append(w.voters, &voter{isConfigured: true})
			}

			got := ""
			for _, step := range steps {
				for i, answer := range step {
					switch answer {
					case '!':
						w.ReportUnusable(w.primary)
					case '-':
						w.recordAnswer(w.voters[i], "", io.EOF)
					default:
						w.recordAnswer(w.voters[i], string(answer), nil)
					}
				}

				primary, err := w.Primary(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				got += primary.Addr
			}
			if got != c.want {
				t.Errorf("the primaries after %q are %q, want %q", c.steps, got, c.want)
			}
		})
	}
}
