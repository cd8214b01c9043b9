package storeurl

import (
	"strings"
	"testing"
)

func TestSchemeSelectsPlugin(t *testing.T) {
	for plugin, schemes := range map[string]string{
		"postgres": "postgres postgresql", "mysql": "mysql mysqls mariadb", "redis": "redis rediss REDIS valkey valkeys",
		"nats": "nats tls ws wss", "rabbitmq": "amqp amqps", "etcd": "etcd",
	} {
		for scheme := range strings.FieldsSeq(schemes) {
			text := scheme + "://user:secret@a:1,b:2/db"
			if got, err := Read(text, ""); err != nil || got != (URL{Plugin: plugin, Option: "url", Value: text}) {
				t.Errorf("%s: got %+v, %v; want the plugin %s", text, got, err, plugin)
			}
		}
	}

	for text, path := range map[string]string{
		"sqlite:jobs.db": "jobs.db", "sqlite://jobs.db": "jobs.db", "sqlite:/a/B.db": "/a/B.db", "sqlite:///a/b.db": "/a/b.db", "sqlite:@a": "@@a",
	} {
		if got, err := Read(text, ""); err != nil || got != (URL{Plugin: "sqlite", Option: "path", Value: path}) {
			t.Errorf("%s: got %+v, %v; want the path %s", text, got, err, path)
		}
	}
}

func TestConnectionStringSelectsOnlyItsPlugin(t *testing.T) {
	for text, want := range map[string]string{
		"host=db user=app password=secret":                            "postgres",
		"password=secret dbname=app sslmode=disable":                  "postgres",
		"sslmode=disable TimeZone=Europe/Paris\n\tport=5 host=/run":   "postgres",
		`password = 'a secret\' @tcp(a)/b' user = app`:                "postgres",
		`user=app password=a\ secret options='-c search_path=a' x.y=`: "postgres",
		"service=app": "postgres",
		"app:secret@tcp(db:3306)/app?parseTime=true":    "mysql",
		"app:se/cret host=a@secret@tcp6([::1]:3306)/db": "mysql",
		"app@unix(/run/mysqld/mysqld.sock)/app":         "mysql",
		"app:secret@(db)/app":                           "mysql",
		"app:secret@/app":                               "mysql",
		"tcp(db)/app":                                   "mysql",
		"app:secret@db:5432/app":                        "",
		"db:6379,password=secret":                       "",
		"host=db,password=secret":                       "",
		"host=db;user=app;password=secret":              "",
		"Server=db;Uid=app;Pwd=secret":                  "",
		"host=db password=a secret":                     "",
		"token=secret":                                  "",
		"/run/secrets/url":                              "",
		"jobs.db":                                       "",
	} {
		for _, embedded := range []string{"postgres", "mysql", "redis", "sqlite", ""} {
			remedy := "Plugin.Name"
			if text == "jobs.db" && embedded == "sqlite" {
				remedy = "write sqlite:jobs.db"
			}

			got, err := ReadEmbedded(text, "", embedded)
			if want != "" && embedded == want {
				if err != nil || got != (URL{Plugin: want, Option: "url", Value: text}) {
					t.Errorf("%q: got %+v, %v; want the plugin %s", text, got, err, want)
				}
			} else if err == nil || !strings.Contains(err.Error(), remedy) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%q with %q embedded: got %v; want an error with %q and no password", text, embedded, err, remedy)
			}
		}
	}
}
