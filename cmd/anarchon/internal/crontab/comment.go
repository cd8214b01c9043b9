package crontab

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/jobsettings"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// A comment holds the settings comments directly above a job.
type comment struct {
	jobsettings.Settings
	name       string
	start, end time.Time

	line int      // the last line of the comments, or 0 if there are none
	keys []string // the keys that were set
}

var (
	settingsLine     = regexp.MustCompile(`^#[ \t]*(?i:anarchon)[ \t]*:(.*)$`)
	trailingSettings = regexp.MustCompile(`[ \t]#[ \t]*(?i:anarchon)[ \t]*:`)
	// settingsLike matches a comment with one word before key=value, which may be a mistyped marker.
	settingsLike = regexp.MustCompile(`^#[ \t]*(\w+)[ \t:;]+([\w-]+)=`)

	commentKeys = append([]string{"name", "attempts", "start", "end"}, jobsettings.Keys...)
)

// parseComment adds a comment such as "# anarchon: name=backup timeout=1h" to the settings of the next job.
func (p *parser) parseComment(line string) {
	m := settingsLine.FindStringSubmatch(line)
	if m == nil {
		like := settingsLike.FindStringSubmatch(line)
		if like != nil && isMistypedMarker(like[1]) && slices.Contains(commentKeys, like[2]) {
			p.failf(p.line, `the comment resembles a settings comment; begin it with "# anarchon:", or reword it`)
			return
		}
		p.rejectUnusedSettings()
		return
	}

	p.settings.line = p.line
	for word := range strings.FieldsSeq(m[1]) {
		key, value, _ := strings.Cut(word, "=")
		if value == "" {
			// The word is not quoted, because it may be part of a command.
			p.failf(p.line, "a settings comment may contain only key=value pairs separated by spaces; "+
				"write it as: # anarchon: name=backup timeout=1h")
			return
		}
		if err := p.settings.set(key, value); err != nil {
			p.failf(p.line, "%v", err)
		}
	}
}

func isMistypedMarker(word string) bool {
	word = strings.ToLower(word)
	if word == "anarchon" {
		return true
	}
	return word != "anacron" && textutil.NearestWord(word, []string{"anarchon"}) != ""
}

// rejectUnusedSettings reports settings that are not directly above a job. Carrying them further
// would apply them to the wrong job once their own job is commented out.
func (p *parser) rejectUnusedSettings() {
	if p.settings.line != 0 {
		p.failf(p.settings.line, "the settings comment is not directly above a job; move it there, or disable it with a second #")
	}
	p.settings = comment{}
}

var validName = regexp.MustCompile(`^[\pL\pN_][\pL\pM\pN_.:/@+-]*$`)

func (c *comment) set(key, value string) (err error) {
	if !slices.Contains(commentKeys, key) {
		if near := textutil.NearestWord(key, commentKeys); near != "" {
			return fmt.Errorf("unknown setting %q; did you mean %q?", key, near)
		}
		return fmt.Errorf("unknown setting %.40q; valid settings are %s", key, strings.Join(commentKeys, ", "))
	}

	written := key
	if key == "attempts" {
		key = "max-attempts"
	}
	if slices.Contains(c.keys, key) {
		return fmt.Errorf("%s is set twice for one job; remove one", written)
	}
	c.keys = append(c.keys, key)

	switch key {
	case "name":
		if !validName.MatchString(value) {
			return fmt.Errorf("name %.40q must begin with a letter or digit and contain only letters, digits and _ . : / @ + -; "+
				"write it without quotes", value)
		}
		c.name = value
		return store.CheckName("name", value)
	case "start":
		c.start, err = jobsettings.ParseTime(value)
	case "end":
		c.end, err = jobsettings.ParseTime(value)
	default:
		err = c.Set(key, value)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", written, err)
	}
	return nil
}
