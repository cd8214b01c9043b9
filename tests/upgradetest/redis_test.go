package upgradetest

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// redisSite is a server whose user has the permissions that the release's documentation
// grants. A dump from before the upgrade is restored during the deploy.
func redisSite(t *testing.T, release *version) site {
	server, err := redis.ParseURL(stores["redis"](t)["url"].(string))
	if err != nil {
		t.Fatal(err)
	}
	admin := redis.NewClient(server)
	t.Cleanup(func() { admin.Close() })

	acl := documentedACL(t, release)
	if err := admin.Do(t.Context(), acl...).Err(); err != nil {
		testerr.Fatal(t, err)
	}

	config := map[string]any{"addrs": server.Addr, "username": "app", "password": "password"}
	return site{same(config), func(t *testing.T, f *fleet) {
		today := f.instances[1].now.Load()
		pause := store.PauseRequest{Job: "paused", Until: store.Forever, By: "ann", Why: "bad data"}

		// Restoring the dump undoes a pause that was stored after it.
		dump := dumpKeys(t, admin)
		must(today.Pause(t.Context(), pause))(t)
		restoreKeys(t, admin, dump)
		if a := must(today.Jobs(t.Context(), store.JobsRequest{Jobs: []string{"paused"}}))(t); len(a.Jobs) > 0 {
			t.Errorf("after the restore, Jobs = %+v, want none", a.Jobs)
		}

		checkJobState(t, f, pause)

		must(today.Jobs(t.Context(), store.JobsRequest{Limit: 10}))(t) // needs SCAN
	}}
}

// documentedACL returns the command that creates the service's user in the release's documentation.
func documentedACL(t *testing.T, release *version) (words []any) {
	t.Helper()
	const page = "docs/stores/redis.md"
	_, text, found := strings.Cut(readFile(t, filepath.Join(release.dir(t), page)), "\nACL SETUSER app ")
	text, _, ended := strings.Cut(text, "```")
	if !found || !ended {
		t.Fatalf("the release's %s has no ACL SETUSER", page)
	}

	for word := range strings.FieldsSeq("ACL SETUSER app " + text) {
		words = append(words, strings.Trim(word, "'"))
	}
	return words
}

func dumpKeys(t *testing.T, c *redis.Client) map[string]string {
	t.Helper()
	dump := map[string]string{}
	for _, key := range must(c.Keys(t.Context(), "anarchon:*").Result())(t) {
		dump[key] = must(c.Dump(t.Context(), key).Result())(t)
	}
	return dump
}

func restoreKeys(t *testing.T, c *redis.Client, dump map[string]string) {
	t.Helper()
	must(c.FlushAll(t.Context()).Result())(t)
	for key, value := range dump {
		must(c.Restore(t.Context(), key, 0, value).Result())(t)
	}
}
