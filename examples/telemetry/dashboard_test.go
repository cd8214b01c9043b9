package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// A panel holds the fields of a dashboard.json panel that the tests check.
type panel struct {
	ID          int
	Type, Title string
	GridPos     struct{ X, Y, W, H int }
	Targets     []struct{ RefID, Expr, LegendFormat string }
}

func readDashboard(t *testing.T) []panel {
	b, err := os.ReadFile("dashboard.json")
	if err != nil {
		t.Fatal(err)
	}

	var d struct{ Panels []panel }
	if err := json.Unmarshal(b, &d); err != nil {
		t.Fatal(err)
	}
	if len(d.Panels) == 0 {
		t.Fatal("the dashboard has no panels")
	}
	return d.Panels
}

// TestDashboardMatchesExportedMetrics checks that panels select only exported metrics, that legends
// use only labels that the query keeps, that panels do not overlap, and that every metric has a
// panel.
func TestDashboardMatchesExportedMetrics(t *testing.T) {
	scraped := scrape(t)
	var queries strings.Builder
	places, ids := map[[2]int]string{}, map[int]string{}
	for _, p := range readDashboard(t) {
		if other, taken := ids[p.ID]; taken {
			t.Errorf("panels %q and %q have the same id, %d", other, p.Title, p.ID)
		}
		ids[p.ID] = p.Title

		for x := p.GridPos.X; x < p.GridPos.X+p.GridPos.W; x++ {
			for y := p.GridPos.Y; y < p.GridPos.Y+p.GridPos.H; y++ {
				if other, taken := places[[2]int{x, y}]; taken {
					t.Fatalf("panel %q overlaps %q", p.Title, other)
				}
				places[[2]int{x, y}] = p.Title
			}
		}

		if p.Type != "row" && len(p.Targets) == 0 {
			t.Errorf("panel %q has no query", p.Title)
		}
		for _, q := range p.Targets {
			checkSelected(t, p.Title, q.Expr, scraped)
			queries.WriteString(q.Expr + "\n")
			for _, label := range regexp.MustCompile(`{{(\w+)}}`).FindAllStringSubmatch(q.LegendFormat, -1) {
				by := regexp.MustCompile(`by \(([^)]*)\)`).FindStringSubmatch(q.Expr)
				if by == nil || !regexp.MustCompile(`\b`+label[1]+`\b`).MatchString(by[1]) {
					t.Errorf("panel %q has a legend with the label %s, which its query drops", p.Title, label[1])
				}
			}
		}
	}

	metrics := regexp.MustCompile(`(?m)^# TYPE (anarchon_\w+)`).FindAllStringSubmatch(scraped, -1)
	if len(metrics) < 15 {
		t.Errorf("scraped %d metrics, want at least 15", len(metrics))
	}
	for _, m := range metrics {
		if !strings.Contains(queries.String(), m[1]) {
			t.Errorf("no panel shows %s", m[1])
		}
	}
}

// TestDashboardQueriesParse checks the syntax of each query by passing it to promtool as a
// recording rule.
func TestDashboardQueriesParse(t *testing.T) {
	promtool := findPromtool(t)
	type rule struct{ Record, Expr string }
	var rules []rule
	variables := strings.NewReplacer("$__rate_interval", "5m", "$job", ".*")
	for _, p := range readDashboard(t) {
		for _, q := range p.Targets {
			rules = append(rules, rule{"panel", variables.Replace(q.Expr)})
		}
	}

	b, err := yaml.Marshal(map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": rules}}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "rules.yml")
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}

	if out, err := exec.Command(promtool, "check", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
