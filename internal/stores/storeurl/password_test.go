package storeurl

import (
	"errors"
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
		"nats://app:pass@a:4222,nats://token@b:4222",
		"redis://app:73,a,b@db",
		"amqp://app:p@ss,word@a,b/jobs%402",
		"postgres://app:pass@/jobs?host=/cloudsql/project:region:db&user=app@project.iam",
		"mongodb+srv://app:pass@db/?w=majority&appName=app@host",
		"host=db password=a:1/b@c",
		"app:a/b@tcp(db:3306)/jobs",
	} {
		if err := CheckPasswords(text, ""); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestSplitPasswordsAreRefused(t *testing.T) {
	for _, text := range []string{
		"postgres://app:12/secret@db/jobs",
		"postgres://app:/secret@db/jobs?sslmode=require",
		"postgres://app:p@ss/word@db/jobs",
		"other://app:p@ss?word@db",
		"redis://a:6379,redis://app:12/3@b",
		"NATS://app:73,host,rest@db",
		"wss://app:start@host,rest@db",
	} {
		if _, err := Read(text, ""); !errors.Is(err, ErrSplitPassword) {
			t.Errorf("%s: got %v, want ErrSplitPassword", text, err)
		}
	}
}
