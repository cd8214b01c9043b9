package mysqlstore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestControlRecords checks that concurrent writers with a service's privileges get one winner per
// record, and that SELECT is enough to read the records.
func TestControlRecords(t *testing.T) {
	o := with(freshOptions(t), "namespace", strings.Repeat("N", store.MaxNameBytes))
	url, table := o["url"].(string), o["table"].(string)
	mustStart(t, o)

	a := newAdmin(t, url)
	startAs := func(name, privileges string) storekit.Backend {
		user := name + table
		a.exec(fmt.Sprintf("CREATE USER %s IDENTIFIED BY 'pw'", user))
		t.Cleanup(func() { a.exec("DROP USER " + user) })
		a.exec(fmt.Sprintf("GRANT %s ON %s TO %s", privileges, table, user))
		return mustStart(t, with(o, "url", urlForUser(t, url, user, "pw"), "create", false))
	}
	service := startAs("s", "SELECT, INSERT, UPDATE, DELETE")
	reader := startAs("r", "SELECT")

	// The largest request, whose first record has the longest key and a value that needs escaping.
	records := []store.ControlRecord{{Key: strings.Repeat("É", store.MaxControlKey/2), Value: " {\"a\": \"it's \\\\ ? 🙂; \"} "}}
	for i := 1; i < store.MaxControlRecords; i++ {
		records = append(records, store.ControlRecord{Key: fmt.Sprint("job/", i), Value: "{}"})
	}
	for range 2 { // The first round inserts the records, and the second updates them.
		answers := make(chan []bool)
		for range 2 {
			go func() {
				put, err := store.PutControl(t.Context(), service, store.PutControlRequest{Records: records})
				if err != nil {
					testerr.Error(t, err)
				}
				answers <- put.Written
			}()
		}

		first, second := <-answers, <-answers
		for i := range min(len(first), len(second)) {
			if first[i] == second[i] {
				t.Errorf("%+v: written is %v for both writers", records[i], first[i])
			}
			records[i].Version++
		}
	}

	for _, q := range []store.GetControlRequest{{Keys: []string{records[0].Key}}, {Prefix: records[0].Key, Limit: 9}} {
		if got, err := store.GetControl(t.Context(), reader, q); err != nil || !slices.Equal(got.Records, records[:1]) {
			t.Errorf("%+v: %+v, %v; want %+v", q, got, err, records[0])
		}
	}

	if _, err := store.PutControl(t.Context(), reader, store.PutControlRequest{Records: records[:1]}); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("a write with only SELECT: %v; want ErrNotApplied", err)
	}
}
