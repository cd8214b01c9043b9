package mysqlstore

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestURLs checks that common URL forms are parsed correctly, and that errors for invalid URLs
// never contain a possible password.
func TestURLs(t *testing.T) {
	// A value summarizes the parsed hosts or, after "! ", is a part of the expected error.
	for url, want := range map[string]string{
		"mysql://app:pw@db/jobs":                         "app:pw tcp(db:3306) jobs",
		"mysql://app:p%40w%2F%3F%23@db:3307/jobs":        "app:p@w/?# tcp(db:3307) jobs",
		"mariadb://app:pw@db/jobs?ssl-mode=REQUIRED":     "app:pw tcp(db:3306) jobs tls=skip",
		"mysqls://app:pw@db/jobs?parseTime=true":         "app:pw tcp(db:3306) jobs tls=",
		"mysql://app:pw@db/jobs?sslmode=verify_identity": "app:pw tcp(db:3306) jobs tls=db",
		"mysql://app:pw@db-1,db-2:3307/jobs":             "app:pw tcp(db-1:3306) jobs, app:pw tcp(db-2:3307) jobs",
		"app:pw@db/jobs":                                 "app:pw tcp(db:3306) jobs",
		"app:p/w@?:x@tcp(db:3307)/jobs?loc=Local":        "app:p/w@?:x tcp(db:3307) jobs",
		"app@unix(/run/mysqld/mysqld.sock)/jobs":         "app: unix(/run/mysqld/mysqld.sock) jobs",
		"app:pw@tcp([::1]:3307)/jobs":                    "app:pw tcp([::1]:3307) jobs",
		"app:pw@/jobs":                                   "app:pw tcp(127.0.0.1:3306) jobs",
		" mysql://app:pw@db/jobs\n":                      "app:pw tcp(db:3306) jobs",
		"mysql://app:p%40w@tcp(db:3307)/jobs":            "app:p@w tcp(db:3307) jobs",
		"app:p://w@tcp(db)/jobs":                         "app:p://w tcp(db:3306) jobs",
		"app:pw@tcp(db)/jobs?ssl-mode=REQUIRED":          "app:pw tcp(db:3306) jobs tls=skip",
		"app:pw@(db:3307)/jobs":                          "app:pw tcp(db:3307) jobs",

		"app:s3cret@tcp(db)/jobs?strict=true":             "! strict",
		"mysql://app:s3cret@db/jobs?loc=UTC&strict=false": "! strict",
		"mysql://app:s3cret@db":                           "! names no database",
		"app:s3cret@tcp(db)/":                             "! names no database",
		"app:12/s3cret@db/jobs":                           "! %2F",
		"postgres://app:s3cret@db/jobs":                   "! mysql://",
		"jdbc:mysql://db/jobs?user=s3cret":                "! mysql://",
		"app:s3cret@tcp(db)/jobs?tls=maybe":               "! url",
		"mysql://db/jobs?password=s3cret":                 "! before the host",
		"app@tcp(db)/jobs?Password='s3cret'":              "! before the host",
		"mysql://app:s3cret@db/jobs?tls=%zz":              "! after ?",
	} {
		t.Run(url, func(t *testing.T) {
			cfg, err := storekit.ReadConfig(Info().Options, map[string]any{"url": url})
			if err != nil {
				t.Fatal(err)
			}

			all, err := servers(cfg)
			if reason, fails := strings.CutPrefix(want, "! "); fails {
				if !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), reason) {
					t.Fatalf("%v; want an invalid url, and %q", err, reason)
				}
				if strings.Contains(err.Error(), "s3cret") {
					t.Errorf("the password is in the error: %v", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}

			var got []string
			for _, c := range all {
				text := fmt.Sprintf("%s:%s %s(%s) %s", c.User, c.Passwd, c.Net, c.Addr, c.DBName)
				if c.TLS != nil && c.TLS.InsecureSkipVerify {
					text += " tls=skip"
				} else if c.TLS != nil {
					text += " tls=" + c.TLS.ServerName
				}
				got = append(got, text)
			}
			if got := strings.Join(got, ", "); got != want {
				t.Errorf("%s; want %s", got, want)
			}
		})
	}
}
