package report

import (
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

// The names of the files that [Report.Write] creates.
const (
	JSONFile  = "conformance.json" // the [Certificate]
	JUnitFile = "junit.xml"
	HTMLFile  = "conformance.html"
)

// The names of the files that [Report.Write] adds if the run failed.
const (
	failuresFile = "conformance.txt"
	logFile      = "conformance.log"
)

// logPreface starts the log file, because most warnings of a run are expected.
const logPreface = "# The last warnings of the plugin processes and their hosts. The suite kills plugins and breaks\n" +
	"# connections on purpose, which also causes warnings.\n"

// Ready creates the report directory and verifies that it is writable, so that a bad directory is
// reported before the checks run.
func Ready(dir string) error {
	if err := makeWritableDir(dir); err != nil {
		return fmt.Errorf("cannot write the report to %s: %w; choose a writable or new directory", dir, err)
	}
	return nil
}

// makeWritableDir creates dir, and tests it by creating and removing a file.
func makeWritableDir(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	f, err := os.CreateTemp(dir, ".writable-*")
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// Write writes the report files and the checks' attachments to dir, which it creates if necessary.
func (r *Report) Write(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	files := map[string]func() ([]byte, error){JSONFile: r.JSON, JUnitFile: r.JUnit, HTMLFile: r.HTML}
	for name, contents := range files {
		b, err := contents()
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o644); err != nil {
			return err
		}
	}

	if err := r.writeFailures(dir); err != nil {
		return err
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

// writeFailures writes the details of a failed run. After a run that did not fail, it removes the
// details of an earlier run, which would contradict the certificate.
func (r *Report) writeFailures(dir string) error {
	files := map[string]string{failuresFile: r.failuresText(), logFile: logPreface + r.Log}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if !r.Verdict.OK {
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				return err
			}
		} else if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Save is like Write, but accepts an empty dir: the report of a failed run then goes to a new
// temporary directory, and any other report is not written. Save returns the directory that holds
// the report, or "".
func (r *Report) Save(dir string) (_ string, err error) {
	if dir == "" {
		if r.Verdict.OK {
			return "", nil
		}
		dir, err = os.MkdirTemp("", "anarchon-report-")
	}

	if err == nil {
		err = r.Write(dir)
	}
	if err != nil {
		return "", fmt.Errorf("writing the report: %w", err)
	}
	return dir, nil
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
		c.Failure = &junitFault{Message: r.Line(), Text: strings.Join(r.Verdict.Problems, "\n")}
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
