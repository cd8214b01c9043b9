package scenarios

import (
	"bytes"
	"fmt"
	"html/template"
	"os"
	"path/filepath"
	"strings"

	_ "embed"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Funcs(template.FuncMap{
	"times":    func() string { return Times },
	"timeline": (*Record).timeline,
	"picture":  func(r *Result) template.HTML { return template.HTML(Picture(r)) }, // Picture escapes its text
}).Parse(pageText))

// Report writes index.html, which shows all results side by side, and one ID-NAME-BACKEND.svg
// diagram per result into dir.
func Report(dir string, results []*Result) error {
	if err := Pictures(dir, results); err != nil {
		return err
	}

	var b bytes.Buffer
	if err := page.Execute(&b, byScenario(results)); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "index.html"), b.Bytes(), 0o644)
}

// Pictures writes an SVG diagram into dir for each result that has a record.
func Pictures(dir string, results []*Result) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	for _, r := range results {
		if r.Record == nil {
			continue
		}
		name := fmt.Sprintf("%02d-%s-%s.svg", r.Scenario.ID, r.Scenario.Name, strings.ReplaceAll(r.Backend, " ", "-"))
		if err := os.WriteFile(filepath.Join(dir, name), []byte(Picture(r)), 0o644); err != nil {
			return err
		}
	}
	return nil
}
