package uicmd

import (
	"testing"
)

func TestPageTitleNamesStoreWithoutCredentials(t *testing.T) {
	for _, c := range []struct{ option, value, want string }{
		{"path", "jobs.db", "P at jobs.db, namespace shop"},
		{"url", "postgres://kim:secret@db:5432/shop?password=secret", "P at db:5432/shop, namespace shop"},
		{"url", "postgres://kim:123/secret@db/shop", "P, namespace shop"},
		{"url", "kim:secret@tcp(db)/shop", "P, namespace shop"},
	} {
		options := map[string]string{c.option: c.value, "namespace": "shop"}
		if got := PageTitle("P", func(name string) string { return options[name] }); got != c.want {
			t.Errorf("%s: got %q, want %q", c.value, got, c.want)
		}
	}
}
