package postgresstore

import (
	"fmt"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestRotatedPassword changes the password several times, in the files of the options password and
// url, while jobs run and connections are replaced. Every slot is granted and finished, with
// retries while the file and the server briefly disagree.
func TestRotatedPassword(t *testing.T) {
	set := testSettings(t)
	onlyWithPasswords(t, set)
	a := newAdmin(t, set)
	open(t, set) // creates the schema

	for option, fileContent := range map[string]func(role, password string) string{
		"password": func(_, password string) string { return password },
		"url": func(role, password string) string {
			return set.withURL(t, func(u *url.URL) { u.User = url.UserPassword(role, password) }).url
		},
	} {
		t.Run(option, func(t *testing.T) {
			role := a.role()
			a.exec(sqlTemplates{set.schema, storeNow}.grants(role), pgx.QueryExecModeSimpleProtocol)
			file := backendtest.NewSecret(t, fileContent(role, testPassword))

			withoutPassword := set.as(t, role).withURL(t, func(u *url.URL) { u.User = url.User(role) })
			options := map[string]any{"url": withoutPassword.url, "schema": set.schema, "maxConnLifetime": "1s"}
			options[option] = file.Option()
			cfg, err := storekit.ReadConfig(Info().Options, options)
			if err != nil {
				t.Fatal(err)
			}
			read, err := readSettings(cfg)
			if err != nil {
				t.Fatal(err)
			}
			b := open(t, read)

			stop := make(chan struct{})
			var jobs sync.WaitGroup
			for i := range 3 {
				jobs.Go(func() {
					job := fmt.Sprint(option, i)
					for slot := time.Now().UnixMilli(); ; slot++ {
						select {
						case <-stop:
							return
						default:
						}

						won := await.Answer(t, b.Claim, raceClaim(job, slot))
						if won.Verdict != store.VerdictWon {
							t.Errorf("slot %d: %+v", slot, won)
						}
						end := store.FinishRequest{Job: job, Slot: slot, Token: won.Token, Outcome: store.OutcomeSuccess}
						if f := await.Answer(t, b.Finish, end); !f.Recorded {
							t.Errorf("slot %d: the finish was not recorded", slot)
						}
					}
				})
			}

			for i := range 3 {
				password := fmt.Sprint("rotated-", i)
				a.exec(fmt.Sprintf("ALTER ROLE %s PASSWORD '%s'", quoteName(role), password))
				file.Change(fileContent(role, password))
				b.pool.Reset()
				await.Success(t, "a new connection", func() error { return b.pool.exec(t.Context(), "SELECT") })
				if _, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil {
					t.Errorf("after rotation %d: %v", i, err)
				}
			}

			close(stop)
			jobs.Wait()
		})
	}
}

// The sessions of a dropped role stay open, and lose their privileges.
func TestRotatedUser(t *testing.T) {
	t.Parallel()
	set := testSettings(t)
	onlyWithPasswords(t, set)
	a := newAdmin(t, set)
	open(t, set) // creates the schema

	old, next := set.schema+"-old", a.role()
	a.exec(fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD '%s'", quoteName(old), testPassword))
	urlOf := func(role string) string {
		a.exec(sqlTemplates{set.schema, storeNow}.grants(role), pgx.QueryExecModeSimpleProtocol)
		return set.as(t, role).with(t, map[string]string{"default_query_exec_mode": "exec"}).url // as behind a pooler
	}

	file := backendtest.NewSecret(t, urlOf(old))
	plugin := backendtest.OpenPlugin(t, "postgres", map[string]any{"url": file.Option(), "schema": set.schema})
	backendtest.NoSlotIsLost(t, plugin, func() {
		file.Change(urlOf(next))
		a.exec("DROP OWNED BY " + quoteName(old) + "; DROP ROLE " + quoteName(old))
	})
}
