package report

import (
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
)

// The names of the files that [Report.Write] creates.
const (
	JSONFile  = "conformance.json" // the [Certificate]
	JUnitFile = "junit.xml"
	HTMLFile  = "conformance.html"
)

// Ready creates the report directory and verifies that it is writable, so that a bad directory is
// reported before the checks run.
func Ready(dir string) error {
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		var f *os.File
		if f, err = os.CreateTemp(dir, ".writable-*"); err == nil {
			err = errors.Join(f.Close(), os.Remove(f.Name()))
		}
	}
	if err != nil {
		return fmt.Errorf("cannot write the report to %s: %w; choose a writable or new directory", dir, err)
	}
	return nil
}

// Write writes the report files and the checks' attachments to dir, which it creates if necessary.
func (r *Report) Write(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, contents := range map[string]func() ([]byte, error){JSONFile: r.JSON, JUnitFile: r.JUnit, HTMLFile: r.HTML} {
		b, err := contents()
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), b, 0o644)
		}
		if err != nil {
			return err
		}
	}
	for _, res := range r.Results {
		for _, f := range res.Files {
			if err := os.WriteFile(filepath.Join(dir, filepath.Base(f.Name)), f.Data, 0o644); err != nil {
				return err
			}
		}
	}
	return nil
}

func seconds(d time.Duration) float64 { return d.Round(time.Millisecond).Seconds() }

type junitSuites struct {
	XMLName xml.Name     `xml:"testsuites"`
	Name    string       `xml:"name,attr"`
	Suites  []junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Time     string      `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Class   string      `xml:"classname,attr"`
	Name    string      `xml:"name,attr"`
	Time    string      `xml:"time,attr"`
	Failure *junitFault `xml:"failure,omitempty"`
	Error   *junitFault `xml:"error,omitempty"`
	Skipped *junitFault `xml:"skipped,omitempty"`
}

type junitFault struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// JUnit returns the report as JUnit XML. It has one test suite per family and one for the verdict,
// so that a missing check also fails in CI.
func (r *Report) JUnit() ([]byte, error) {
	all := junitSuites{Name: "conformance of " + r.Subject.Plugin + ", variant " + r.Subject.Variant}
	for _, f := range r.families() {
		suite := junitSuite{Name: f.name, Time: fmt.Sprintf("%.3f", f.took.Seconds())}
		for _, res := range f.results {
			suite.add(res)
		}
		all.Suites = append(all.Suites, suite)
	}
	v := junitSuite{Name: "verdict", Tests: 1, Time: "0"}
	c := junitCase{Class: "verdict", Name: "expected checks", Time: "0"}
	if !r.Verdict.OK {
		v.Failures = 1
		c.Failure = &junitFault{Message: r.Line(), Text: r.Verdict.String()}
	}
	v.Cases = []junitCase{c}
	all.Suites = append(all.Suites, v)
	b, err := xml.MarshalIndent(all, "", "  ")
	if err != nil {
		return nil, err
	}
	return append([]byte(xml.Header), append(b, '\n')...), nil
}

func (s *junitSuite) add(res kit.Result) {
	c := junitCase{Class: res.Check.Family(), Name: res.Check.ID, Time: fmt.Sprintf("%.3f", res.Took.Seconds())}
	fault := &junitFault{Message: firstLine(res.Reason), Text: res.Text()}
	s.Tests++
	switch res.Outcome {
	case kit.Pass:
	case kit.Fail:
		s.Failures++
		c.Failure = fault
	case kit.Error:
		s.Errors++
		c.Error = fault
	default:
		s.Skipped++
		c.Skipped = fault
	}
	s.Cases = append(s.Cases, c)
}
