package mysqlstore

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit/record"
)

func convertSQL(table, collation string) string {
	charset, _, _ := strings.Cut(collation, "_")
	return fmt.Sprintf("ALTER TABLE %s CONVERT TO CHARACTER SET %s COLLATE %s", table, charset, collation)
}

func TestConvertedTable(t *testing.T) { testConvertedTable(t, freshOptions(t)) }

func TestConvertedTableOnMySQL(t *testing.T) {
	tier.Nightly(t, "starts MySQL servers")
	for _, image := range []string{"mysql-8.0", "mysql-9.7"} {
		t.Run(image, func(t *testing.T) {
			c := privateServer(t, containers.Spec{Image: image})
			testConvertedTable(t, map[string]any{"url": serverURL(c), "table": "converted"})
		})
	}
}

// testConvertedTable checks that ranges select keys byte by byte, after the table was converted
// while it was open.
func testConvertedTable(t *testing.T, options map[string]any) {
	tab := openTable(t, options)
	a := newAdmin(t, options["url"].(string))

	var keys []string
	ranges := []record.Range{{From: "-", To: "~", Limit: 5}}
	names := []string{"a", "=41", "a-", "a-b", "a/b", "a0", "a=42", "a_", "a_1", "a_b", "ab", "az", "_", "z"}
	for _, name := range names {
		control, runs := "control.n_s."+name, "run.n_s."+name
		keys = append(keys, control, runs+".1", runs+".2", runs+".3")
		ranges = append(ranges,
			record.Range{From: control, To: control + "-", Limit: 1},
			record.Range{From: control, To: control + "~", Limit: 99},
			record.Range{From: control + "-", To: "control.n_s.~", Limit: 3}, // a later page
			record.Range{From: control + "-", To: "control.n_s/", Limit: 3},
			record.Range{From: runs + ".", To: runs + "/", Limit: 2},
			record.Range{From: runs + ".", To: runs + "/", Limit: 1, Last: true},
			record.Range{From: runs + ".", To: runs + ".3", Limit: 9, Last: true},
		)
	}
	slices.Sort(keys)
	a.exec("INSERT INTO " + tab.name + " VALUES ('" + strings.Join(keys, "', '1'), ('") + "', '1')")

	readers := map[string]func(record.Range) ([]record.Record, error){
		"Read": func(r record.Range) ([]record.Record, error) {
			found, _, err := tab.Read(t.Context(), []record.Range{r})
			return found, err
		},
		"Step": func(r record.Range) (found []record.Record, err error) {
			step := func() error {
				return tab.Step(t.Context(), []string{"claim.none"}, []record.Range{r}, func(read []record.Record, _ int64) ([]record.Record, error) {
					found = read
					return nil, nil
				})
			}
			if err = step(); errors.Is(err, record.ErrAgain) {
				err = step()
			}
			return found, err
		},
	}

	serverDefault := "utf8mb4_0900_ai_ci"
	if strings.Contains(a.value("SELECT @@version"), "MariaDB") {
		serverDefault = "utf8mb4_uca1400_ai_ci"
	}

	// Read is the first to meet a converted table, and Step is the first after ascii_bin.
	for _, test := range []struct{ collation, method string }{
		{"utf8mb4_unicode_ci", "Read"},
		{"utf8mb4_general_ci", "Read"},
		{"utf16_general_ci", "Read"},
		{"ascii_bin", "Read"},
		{serverDefault, "Step"},
	} {
		a.exec(convertSQL(tab.name, test.collation))
		checkBatchesWork(t, mustStart(t, options), test.collation, 2)
		a.exec("DELETE FROM " + tab.name + " WHERE data <> '1'")

		for _, r := range ranges {
			found, err := readers[test.method](r)
			endIfStalled(t, err)
			if err != nil {
				t.Fatalf("%s, %s(%+v): %v", test.collation, test.method, r, err)
			}
			if got, want := sortedKeys(found), selectKeys(keys, r); !slices.Equal(got, want) {
				t.Errorf("%s, %s(%+v) = %q, want %q", test.collation, test.method, r, got, want)
			}
		}
	}
	checkWorks(t, mustStart(t, options))
}

func sortedKeys(records []record.Record) (keys []string) {
	for _, r := range records {
		keys = append(keys, r.Key)
	}
	slices.Sort(keys)
	return keys
}

// selectKeys returns the keys that r selects from the sorted keys.
func selectKeys(keys []string, r record.Range) []string {
	from, _ := slices.BinarySearch(keys, r.From)
	to, _ := slices.BinarySearch(keys, r.To)
	if r.Last {
		return keys[max(from, to-r.Limit):to]
	}
	return keys[from:min(to, from+r.Limit)]
}

// TestRangesReadOnlyTheirRows checks that a range does not scan the runs of a job with a similar name.
func TestRangesReadOnlyTheirRows(t *testing.T) {
	options := freshOptions(t)
	tab := openTable(t, options)
	a := newAdmin(t, options["url"].(string))
	a.exec("INSERT INTO " + tab.name + " VALUES ('run.n_s.a.1', '1'), ('run.n_s.a.2', '1')")
	var others []string
	for i := range 1000 {
		others = append(others, fmt.Sprintf("('run.n_s.ab.%d', '1')", i))
	}
	a.exec("INSERT INTO " + tab.name + " VALUES " + strings.Join(others, ","))

	conn, err := tab.db.Conn(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer conn.Close()
	rowsRead := func() (sum int) {
		rows, err := show(t.Context(), conn, "SESSION STATUS WHERE Variable_name IN ('Handler_read_next', 'Handler_read_prev', 'Handler_read_rnd_next')")
		if err != nil {
			testerr.Fatal(t, err)
		}
		for _, row := range rows {
			n, _ := strconv.Atoi(row["Value"])
			sum += n
		}
		return sum
	}

	ranges := []record.Range{
		{From: "run.n_s.a.", To: "run.n_s.a/", Limit: 9},
		{From: "run.n_s.a.", To: "run.n_s.a/", Limit: 1},
		{From: "run.n_s.a.", To: "run.n_s.a/", Limit: 1, Last: true},
	}
	for _, collation := range []string{"ascii_bin", "utf8mb4_unicode_ci", "utf8mb4_general_ci"} {
		a.exec(convertSQL(tab.name, collation))
		before := rowsRead()
		if _, err := tab.readRanges(t.Context(), conn, ranges); err != nil {
			testerr.Fatal(t, err)
		}
		if n := rowsRead() - before; n > 100 {
			t.Errorf("%s: the server read %d rows, want at most 100", collation, n)
		}
	}
}

// TestConvertedTableOnServicesPool uses prepared statements, which are the driver's default.
func TestConvertedTableOnServicesPool(t *testing.T) {
	options := freshOptions(t)
	url, name := options["url"].(string), options["table"].(string)
	b, err := startOn(t, serviceDB(t, url), map[string]any{"table": name})
	if err != nil {
		testerr.Fatal(t, err)
	}
	for _, key := range []string{"job/a_1", "job/a_B", "job/a_b", "job/ab"} {
		backendtest.CreateControl(t, b.(store.Controller), key)
	}
	newAdmin(t, url).exec(convertSQL(name, "utf8mb4_unicode_ci"))

	var got []string
	q := store.GetControlRequest{Prefix: "job/a_", Limit: 2}
	for more := true; more; more = q.Page != "" {
		page, err := store.GetControl(t.Context(), b, q)
		if err != nil {
			testerr.Fatal(t, err)
		}
		for _, r := range page.Records {
			got = append(got, r.Key)
		}
		q.Page = page.Next
	}
	if want := []string{"job/a_1", "job/a_B", "job/a_b"}; !slices.Equal(got, want) {
		t.Errorf("keys = %q, want %q", got, want)
	}
	checkWorks(t, b)
}
