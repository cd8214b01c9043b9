package storeurl

import (
	"slices"
	"testing"
)

func TestOrdinaryURLsHaveNoSplitPassword(t *testing.T) {
	for _, text := range []string{
		"postgres://app:a%2Fb@db:5432/jobs",
		"postgres://app:a?b#c@db/jobs",
		"postgres://db:5432/jobs?user=app@example.com",
		"postgres://app:pass@db:5432/jobs?TimeZone=UTC&application_name=app@host",
		"postgres://app@db/jobs@2",
		"redis://app:p@ss@db:6379/0",
		"nats://app:pass@a:4222,app:pass@b:4222,app:pass@c:4222",
		"nats://token@a:4222,token@b:4222,token@c:4222",
		"ws://app:pass@a/nats, ws://app:pass@b/nats",
		"app:a/b@tcp(db:3306)/jobs",
	} {
		if got := SplitPasswords(text); len(got) > 0 {
			t.Errorf("SplitPasswords(%q) = %q, want none", text, got)
		}
	}
}

func TestCommasSplitPasswords(t *testing.T) {
	for _, password := range []string{"73,host,rest", "start@host,rest"} {
		if got := SplitPasswords("nats://app:" + password + "@db"); !slices.Equal(got, []string{password}) {
			t.Errorf("SplitPasswords = %q, want %q", got, password)
		}
	}
}

func TestHidePieces(t *testing.T) {
	for _, test := range []struct{ password, message, want string }{
		{"/ab/cd/e", "database=ab/cd/e@db", "database=[secret]@db"},
		{"/0123456789abcdefgh", `no database "0123456789abcd"`, `no database "[secret]"`},
		{`/a%41"bc`, `vhost "aA\"bc@db"`, `vhost "[secret]@db"`},
		{"/a/connoisseur", "cannot connect to a host", "cannot connect to a host"},
	} {
		if got := HidePieces(test.message, test.password); got != test.want {
			t.Errorf("HidePieces(%q, %q) = %q, want %q", test.message, test.password, got, test.want)
		}
	}
}
