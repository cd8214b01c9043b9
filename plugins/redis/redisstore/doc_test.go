package redisstore

import (
	"os"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/optiontable"
)

// readPage returns the text of docs/stores/redis.md.
func readPage(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/stores/redis.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The table of options in the docs must match the option schema.
func TestPageListsOptions(t *testing.T) {
	table := optiontable.Of(Info().Options)
	if !strings.Contains(readPage(t), table) {
		t.Errorf("docs/stores/redis.md must have this table, line by line:\n%s", table)
	}
}

// The docs must list the permissions for each strategy and for read-only use, in the same order as
// the error message.
func TestPageListsPermissions(t *testing.T) {
	page := strings.ReplaceAll(readPage(t), "\n  +", " +")
	for _, strategy := range strategies {
		for _, create := range []bool{true, false} {
			s := settings{strategy: strategy, namespace: "default", create: create}
			s.target.login = func() (string, string) { return "app", "" }
			_, rights, _ := strings.Cut(s.aclCommand(), " '")
			common, own := " +hget", " "
			if create {
				common = " +hdel"
			}
			all, rest, ok := strings.Cut(rights, common+own)
			if !ok {
				t.Fatalf("%s: the permissions are %s", strategy, rights)
			}
			_, all, _ = strings.Cut(all, "* ")
			_, all, _ = strings.Cut(all, " ")
			for _, want := range []string{all + common, rest + "`"} {
				if create && strategy == strategyLease {
					want = strings.TrimSuffix(want, "`")
				}
				if !strings.Contains(page, want) {
					t.Errorf("docs/stores/redis.md does not list the permissions of %s, create %v: %s", strategy, create, want)
				}
			}
		}
	}
}

// The docs must mention each server setting that causes an error or a warning.
func TestPageListsWarnings(t *testing.T) {
	page := readPage(t)
	for _, name := range []string{
		"maxmemory-policy", "maxmemory", "appendonly", "appendfsync", "no-appendfsync-on-rewrite", "aof_last_write_status", "aof-use-rdb-preamble",
		"min-replicas-to-write 0", "min-replicas-to-write 1", "waitReplicas: 1",
	} {
		if !strings.Contains(page, "`"+name+"`") && !strings.Contains(page, "option `"+name+"`") {
			t.Errorf("docs/stores/redis.md does not mention %s", name)
		}
	}
}
