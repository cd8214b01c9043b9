package cron_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/cron"
)

func TestNormalForm(t *testing.T) {
	for _, c := range []struct{ expr, want string }{
		{"30 2 * * *", "30 2 * * *"},
		{"  30\t2  *\n* * ", "30 2 * * *"},
		{"05 002 * * *", "5 2 * * *"},
		{"0 30 2 * * *", "30 2 * * *"},
		{"*/15 30 2 * * *", "*/15 30 2 * * *"},
		{"* * * * * *", "* * * * * *"},
		{"0 0 ? jan,MAR-may ?", "0 0 * 1,3-5 *"},
		{"0 0 * * mon-FRI", "0 0 * * 1-5"},
		{"0 0 * * 7", "0 0 * * 0"},
		{"0 0 * * SUN,7,0", "0 0 * * 0"},
		{"0 0 * * 5-7", "0 0 * * 5-0"},
		{"0 0 * * 0-7", "0 0 * * 0-6"},
		{"0 0 * * 0-7/7", "0 0 * * 0-6/7"},
		{"0 0 * * 7-7", "0 0 * * 0"},
		{"0 0 * * 7-3", "0 0 * * 0-3"},
		{"0 0 * * SUN-SAT", "0 0 * * 0-6"},
		{"0 0 * JAN-DEC/3 SUN,MON-FRI/2", "0 0 * 1-12/3 0,1-5/2"},
		{"5,1,3,1 * * * *", "1,3,5 * * * *"},
		{"30,10-20,*/7 * * * *", "*/7,10-20,30 * * * *"},
		{"5-5 * * * *", "5 * * * *"},
		{"5-5/1 * * * *", "5-5/1 * * * *"},
		{"*/60 */24 */31 */12 */7", "*/60 */24 */31 */12 */7"},
		{"55-5/2 22-2 25-5 NOV-FEB FRI-MON", "55-5/2 22-2 25-5 11-2 5-1"},
		{"0 0 l,lw,15w,l-3 * *", "0 0 L,L-3,15W,LW * *"},
		{"0 0 * * fril,7l,5#3,SUN#1", "0 0 * * 0L,5L,0#1,5#3"},
		{"5/15 * * * *", "5-59/15 * * * *"},
		{"0/5 59/2 1/6 1/1 FEB/3 MON/2", "0-59/5 59-59/2 1-23/6 1-31/1 2-12/3 1-6/2"},
		{"0 0 12 1/1 * ? *", "0 12 1-31/1 * *"},
		{"tz=UTC @daily", "0 0 * * *"},
		{" CRON_TZ='UTC'\t0 30 2 * * * *", "30 2 * * *"},
		{"@hourly", "0 * * * *"},
		{" @Daily ", "0 0 * * *"},
		{"@midnight", "0 0 * * *"},
		{"@weekly", "0 0 * * 0"},
		{"@monthly", "0 0 1 * *"},
		{"@yearly", "0 0 1 1 *"},
		{"@annually", "0 0 1 1 *"},
	} {
		s, err := cron.Parse(c.expr, time.UTC)
		if err != nil {
			t.Error(err)
			continue
		}
		if got := s.String(); got != c.want+" UTC" {
			t.Errorf("%q: String is %q, want %q", c.expr, got, c.want+" UTC")
		}

		again, err := cron.Parse(c.want, time.UTC)
		if err != nil {
			t.Error(err)
			continue
		}
		if again.String() != s.String() || again.Fingerprint() != s.Fingerprint() || again.MinGap() != s.MinGap() {
			t.Errorf("%q: the normal form %q parses to another schedule", c.expr, c.want)
		}

		if len(strings.Fields(c.expr)) == 5 {
			if with, err := cron.Parse("0 "+c.expr, time.UTC); err != nil || with.String() != s.String() {
				t.Errorf("%q with its seconds is %v, %v", c.expr, with, err)
			}
		}
	}
}

var update = flag.Bool("cron.update", false, "rewrite the golden file of error messages")

// refused lists expressions that Parse rejects. testdata/errors.golden has the messages.
var refused = []string{
	"", "   ", "30", "30 2 * *", "0 30 2 * * * 2026", "0 30 2 * * ? * x",
	"60 * * * *", "* 24 * * *", "* * 0 * *", "* * 32 * *", "* * * 0 *", "* * * 13 *", "* * * * 8", "60 0 0 * * *",
	"-5 * * * *", "5- * * * *", "1-5-7 * * * *", "1--5 * * * *", "+5 * * * *", "1.5 * * * *", "0x5 * * * *", "99999999999999999999 * * * *",
	"1,,2 * * * *", ",1 * * * *", "1, * * * *", ", * * * *", "*,5 * * * *", "0 0 1,? * *",
	"*/0 * * * *", "*/ * * * *", "*/61 * * * *", "*/90 * * * *", "* */25 * * *", "0 0 */32 * *", "0 0 * */13 *", "0 0 * * */8",
	"*/-5 * * * *", "*/5/5 * * * *", "*/x * * * *", "/5 * * * *", "** * * * *", "*5 * * * *",
	"5/61 * * * *", "0 0 * * 7/2", "0 MON/2 * * *", "5/ * * * *", "10-20/61 * * * *", "10-20/0 * * * *",
	"? * * * *", "0 ? * * *", "0 0 * ? *", "0 0 ?/2 * *",
	"0 0 * FOO *", "0 0 * MONDAY *", "0 0 * * MONDAY", "0 0 * * ONT", "MON * * * *", "0 0 * JANFEB *",
	"0 0 L-0 * *", "0 0 L-31 * *", "0 0 L- * *", "0 0 L3 * *", "0 0 LL * *", "0 0 W * *", "0 0 0W * *", "0 0 32W * *", "0 0 1-5W * *", "0 0 L-3W * *",
	"0 0 5L * *", "0 0 5#3 * *", "0 0 L/2 * *", "0 0 * * L", "0 0 * * 8L", "0 0 * * LW", "0 0 * * 15W",
	"0 0 * * 5#0", "0 0 * * 5#6", "0 0 * * 5#", "0 0 * * #3",
	"0 0 * * 5#3#1", "0 0 * * 1-5L", "0 0 * * 1-5#2", "0 L * * *", "0 0 * L *",
	"@every 5m", "@reboot", "@fortnightly", "@", "@daily 5",
	"CRON_TZ=Mars/Olympus 30 2 * * *", "tz=Local @daily", "TZ= 30 2 * * *", "TZ=UTC", "TZ=UTC 61 * * * *", "TZ=UTC TZ=UTC @daily", "0 30 2 * * * * *",
	"30 2 * * *\x00", "30 2 * * * é", "30 2 * * *\u00a0", "30 2 * * \u2013", "H 2 * * *",
	"0 1\u20135 * * *", "30\u00a02 * * *", "30 2 * * \uff0a", "\u201c30 2 * * *\u201d", "30 2 * * \uff15", "30 2 * * \ufeff*", "30 2 * * \xe9",
	"\"30 2 * * *\"", "30 2 \\* \\* \\*", "cron(0 10 * * ? *)", "rate(5 minutes)",
	"0 0 8 */100,1-7 * 1", "0 0 *,15-21 * 7",
	"0 11-23/2 * * ? *", "0 18 ? * 2-6 *", "0 12 1 1 ? 2027", "0 12 * * 1 2027-2030",
	"00 21 * * * /appli/run.sh", "00 21 * * * root /appli/run.sh", "0 30 2 * * * ./run", "0 2 * * * sh -c x", "0 2 * * * # nightly", "@daily /appli/run.sh",
	"30 2 * * * Europe/Athens", "30 2 * * * UTC",
	"0 0 2 * * monday", "0 0 2 * * FOO",
	"0 0 30 2 *", "0 0 31 4,6,9,11 *", "0 0 31 APR-APR ?", "0 0 L-29 2 ?", "0 0 30W 2 *", "0 0 L-30 6 *",
	strings.Repeat("0", 1025), strings.Repeat("1,", 300) + "x * * * *",
}

func TestErrors(t *testing.T) {
	var got strings.Builder
	for _, expr := range refused {
		s, err := cron.Parse(expr, time.UTC)
		var parseErr *cron.ParseError
		switch {
		case err == nil:
			t.Errorf("%q is accepted as %q", expr, s)
		case !errors.As(err, &parseErr):
			t.Errorf("%q: %T is not a *ParseError", expr, err)
		case s != nil:
			t.Errorf("%q: Parse returned both a schedule and an error", expr)
		case parseErr.Column < 1 || parseErr.Column > len(parseErr.Expr)+1:
			t.Errorf("%q: Column = %d, want 1 to %d", expr, parseErr.Column, len(parseErr.Expr)+1)
		case parseErr.Msg == "" || parseErr.Hint == "":
			t.Errorf("%q: Msg = %q, Hint = %q; want both set", expr, parseErr.Msg, parseErr.Hint)
		}
		fmt.Fprintln(&got, err)
	}

	const file = "testdata/errors.golden"
	if *update {
		if err := os.WriteFile(file, []byte(got.String()), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	gotLines := strings.Split(got.String(), "\n")
	wantLines := strings.Split(string(want), "\n")
	for i := range max(len(gotLines), len(wantLines)) {
		if i >= len(gotLines) || i >= len(wantLines) || gotLines[i] != wantLines[i] {
			t.Fatalf("line %d of %s differs (-cron.update rewrites it); got\n%s", i+1, file, strings.Join(gotLines[i:min(i+1, len(gotLines))], ""))
		}
	}
}

// Every expression that a hint suggests must parse.
func TestSuggestedExpressionsParse(t *testing.T) {
	quoted := regexp.MustCompile(`"[^"]+"`)
	advised := 0
	for _, expr := range refused {
		_, err := cron.Parse(expr, time.UTC)
		var parseErr *cron.ParseError
		if !errors.As(err, &parseErr) || !strings.Contains(parseErr.Hint, `write "`) {
			continue
		}

		for _, advice := range quoted.FindAllString(parseErr.Hint, -1) {
			advised++
			if _, err := cron.Parse(strings.Trim(advice, `"`), time.UTC); err != nil {
				t.Errorf("%q: the hint suggests %s, which fails to parse: %v", expr, advice, err)
			}
		}
	}

	if advised < 5 {
		t.Errorf("only %d hints suggest an expression", advised)
	}
}

// The text of a schedule is stored, so it must change if and only if */1 decides which days match.
func TestStepOfOneLeavesDayFieldUnrestricted(t *testing.T) {
	tuesday := time.Date(2027, 1, 5, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		expr, text string
		nextDay    int
	}{
		{"0 4 */1 * 1", "0 4 * * 1 UTC", 11},
		{"0 4 15 * */1", "0 4 15 * * UTC", 15},
		{"0 4 */1 * 5L", "0 4 * * 5L UTC", 29},
		{"0 4 */1 * *", "0 4 */1 * * UTC", 5},
		{"0 4 */1 * */1", "0 4 */1 * */1 UTC", 5},
		{"0 4 5,*/1 * 1", "0 4 */1,5 * 1 UTC", 5},
	} {
		s := cron.MustParse(c.expr, time.UTC)
		if got := s.Next(tuesday).Day(); got != c.nextDay {
			t.Errorf("%s next fires on day %d, want %d", c.expr, got, c.nextDay)
		}
		if got := s.String(); got != c.text {
			t.Errorf("%s: String = %q, want %q", c.expr, got, c.text)
		}
	}
}

// A larger step restricts its day field, even inside a list, and a day needs to match only one of two
// restricted fields.
func TestStepRestrictsDayField(t *testing.T) {
	from := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)
	to := time.Date(2028, 1, 1, 0, 0, 0, 0, time.UTC)
	ticks := walkClock(time.UTC, from, to, time.Hour)

	for _, expr := range []string{
		"0 0 */2,5 * MON", "0 0 */2 * MON", "0 0 */31,1-7 */1 MON", "0 0 8-14,*/31 * tue", "0 0 1-7 * */7,SUN", "0 0 */10,31 * *", "0 0 1-7/20 * */7",
	} {
		s := cron.MustParse(expr, time.UTC)
		at := from.Add(-1)
		for _, want := range newOracle(expr).firings(ticks, from.Unix(), to.Unix()) {
			at = s.Next(at)
			if at.Unix() != want {
				t.Errorf("%s fires at %s, the oracle returns %s", expr, at, time.Unix(want, 0).UTC())
				break
			}
		}

		at = s.Next(at)
		if at.Before(to) {
			t.Errorf("%s also fires at %s", expr, at)
		}
	}
}

func TestNilLocation(t *testing.T) {
	var parseErr *cron.ParseError
	if _, err := cron.Parse("30 2 * * *", nil); !errors.As(err, &parseErr) || !strings.Contains(err.Error(), "location") {
		t.Errorf("got %v, want a ParseError about the location", err)
	}
}

func TestMustParse(t *testing.T) {
	defer func() {
		if err, ok := recover().(error); !ok || !strings.Contains(err.Error(), `"60 * * * *", column 1`) {
			t.Errorf("panicked with %v", err)
		}
	}()
	cron.MustParse("60 * * * *", time.UTC)
}

func TestNever(t *testing.T) {
	for _, expr := range []string{"0 0 30 2 *", "0 0 31 2,4 *", "0 0 L-30 2,4 *", "0 0 31W 9 *"} {
		if _, err := cron.Parse(expr, time.UTC); !errors.Is(err, cron.ErrNever) {
			t.Errorf("Parse(%q): %v, want ErrNever", expr, err)
		}
	}

	for _, expr := range []string{"0 0 29 2 *", "0 0 L-28 2 *", "0 0 29W 2 *", "0 0 30 2 MON", "0 0 * 2 5#5", "0 0 31 2,3 *", "0 0 L-30 1,2 *"} {
		if _, err := cron.Parse(expr, time.UTC); err != nil {
			t.Errorf("Parse(%q): %v, want no error", expr, err)
		}
	}
}

// The zero Schedule never fires and does not panic.
func TestZeroSchedule(t *testing.T) {
	var s cron.Schedule
	if got := s.Next(time.Now()); !got.IsZero() {
		t.Errorf("Next = %v, want the zero time", got)
	}
	if got := s.Prev(time.Now()); !got.IsZero() {
		t.Errorf("Prev = %v, want the zero time", got)
	}
	if got := s.MinGap(); got != 0 {
		t.Errorf("MinGap = %v, want 0", got)
	}
	if s.String() == "" {
		t.Error("String is empty, want a description")
	}
	if got := s.Fingerprint(); got != "" {
		t.Errorf("Fingerprint = %q, want none", got)
	}
}

func TestZonePrefixOverridesLocation(t *testing.T) {
	want := cron.MustParse("30 2 * * *", mustLoad(t, "Asia/Tokyo"))
	for _, expr := range []string{"CRON_TZ=Asia/Tokyo 30 2 * * *", `TZ="Asia/Tokyo" 0 30 2 * * ? *`} {
		if got := cron.MustParse(expr, time.UTC); got.String() != want.String() || got.Fingerprint() != want.Fingerprint() {
			t.Errorf("%q is %s, want %s", expr, got, want)
		}
	}
}
