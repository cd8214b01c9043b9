package mysqlstore

import (
	"errors"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestDataLoss checks that after the loss of the table, a running backend works exactly if a newly
// opened one does.
func TestDataLoss(t *testing.T) {
	o := freshOptions(t)
	database := o["table"].(string) // a unique name
	a := newAdmin(t, o["url"].(string))
	a.exec("CREATE DATABASE " + database)
	t.Cleanup(func() { a.exec("DROP DATABASE " + database) })
	url := o["url"].(string)
	url = url[:strings.LastIndexByte(url, '/')+1] + database
	loseData := func() {
		a.exec("DROP DATABASE " + database)
		a.exec("CREATE DATABASE " + database)
	}
	for name, open := range map[string]func(*testing.T, map[string]any) (storekit.Backend, error){
		"New": func(t *testing.T, o map[string]any) (storekit.Backend, error) { return start(t, with(o, "url", url)) },
		"FromDB": func(t *testing.T, o map[string]any) (storekit.Backend, error) {
			return startOn(t, serviceDB(t, url), o)
		},
	} {
		t.Run(name, func(t *testing.T) {
			service, err := open(t, nil)
			if err != nil {
				testerr.Fatal(t, err)
			}
			reader, err := open(t, with(nil, "create", false))
			if err != nil {
				testerr.Fatal(t, err)
			}
			loseData()
			if _, err := reader.Claim(t.Context(), claimOf("a")); !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "the table is missing") {
				t.Errorf("a claim with create=false: got %v; want the missing table", err)
			}
			if _, err := open(t, with(nil, "create", false)); err == nil {
				t.Error("a backend with create=false opened without a table")
			}
			// The running backend goes first, because a new one would create the table for it.
			await.Success(t, "the running backend grants a claim", func() error {
				_, err := service.Claim(t.Context(), claimOf("a"))
				return err
			})
			checkWorks(t, reader)
			loseData()
			fresh, err := open(t, nil)
			if err != nil {
				testerr.Fatal(t, err)
			}
			checkWorks(t, fresh)
		})
	}
}
