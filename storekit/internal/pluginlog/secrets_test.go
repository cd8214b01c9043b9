package pluginlog

import (
	"strings"
	"testing"
)

// If a long line is truncated in the middle of a secret, the remaining prefix is redacted too.
func TestTruncatedSecretIsRedacted(t *testing.T) {
	const secret = "correct-horse-battery-staple"
	var s Scrubber
	s.add(secret)
	for n := range secret {
		got := s.scrubLine("the end: "+secret[:n], true)
		if hidden := got == "the end: [secret]"; hidden != (n >= minSecret) {
			t.Errorf("secret truncated to %d characters: %q", n, got)
		}
	}

	o, logged := newTestOutput()
	o.add(secret)
	for begin := range 30 {
		line := strings.Repeat("x", MaxLine-begin) + secret
		ReadLines(strings.NewReader(line), o.HandleStderr)
		ReadLines(strings.NewReader(line), o.PlainHandler("stdout"))
	}

	out := logged()
	if strings.Contains(out, secret[:minSecret+1]) || strings.Contains(o.LastOutput(), secret[:minSecret+1]) {
		t.Error("a part of the secret was not redacted")
	}
}

func TestPasswordOfMySQLDSNIsRedacted(t *testing.T) {
	for _, address := range []string{"tcp(db:3306)", "unix(/run/mysqld.sock)", ""} {
		var s Scrubber
		s.add("app:p@ss:w/rd@" + address + "/db?parseTime=true")
		if got := s.Scrub("app used p@ss:w/rd"); got != "app used [secret]" {
			t.Errorf("address %q: got %q", address, got)
		}
	}
}

// After "user= ", the driver reads the next pair as the user's name, and quotes it in errors.
func TestPasswordOfConnectionStringIsRedacted(t *testing.T) {
	for _, c := range []struct{ secret, text, want string }{
		{`host=h user= password=ab&cd;ef port=1`, `user=password=ab&cd;ef port=1`, `user=password=[secret] port=1`},
		{`host=h password=&abcd`, `&abcd`, `[secret]`},
		{`host=h password = abcd;efgh`, `abcd;efgh`, `[secret]`},
		{`host=h password=ab\ cd\\ef`, `ab cd\ef, "ab cd\\ef"`, `[secret], "[secret]"`},
		{`host=h password='it\'s a&b\''`, `it's a&b'`, `[secret]`},
		{`host=h password='ab&cd`, `ab&cd`, `[secret]`},
		{`host=h sslpassword=ab&cd`, `ab&cd`, `[secret]`},
		{`host=h user= password=a&b`, `user=password=a&b`, `user=[secret]`},
		{`host=h password=`, `set password=`, `set password=`},
		{`postgres://h/d?password=ab%26cd&sslmode=require`, `ab&cd, sslmode=require`, `[secret], sslmode=require`},
		{`Server=h;Password=abcd;Database=d`, `abcd, Database=d`, `[secret], Database=d`},
	} {
		var s Scrubber
		s.add(c.secret)
		if got := s.Scrub(c.text); got != c.want {
			t.Errorf("secret %s: %s became %s, want %s", c.secret, c.text, got, c.want)
		}
	}
}
