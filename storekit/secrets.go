package storekit

import (
	"cmp"
	"encoding/json"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// scrubber replaces secrets in text by a mark. The zero value knows none. It is safe for
// concurrent use.
type scrubber struct {
	mu       sync.Mutex
	forms    []string               // of the secrets, as they may be written, the longest first
	replacer *strings.Replacer      // of these; nil if there are none
	files    map[string]os.FileInfo // with secrets, as they were when they were read; nil before
}

// minSecret is the length under which a value is no secret worth the name:
// replacing every "a" would only spoil the text.
const minSecret = 4

// urlPassword finds the password in a URL.
var urlPassword = regexp.MustCompile(`://[^/:@\s]*:([^@\s]+)@`)

// dsnPassword finds the password in a connection string of key=value pairs.
var dsnPassword = regexp.MustCompile(`(?i)\bpassword\s*=\s*('(?:[^'\\]|\\.)*'|[^\s;&]+)`)

// learn takes the values of the secret options in a configuration, and the
// passwords inside those that are a URL or a connection string: a driver's error
// may quote them alone.
func (s *scrubber) learn(schema []Option, config settings) {
	var given map[string]json.RawMessage
	_ = json.Unmarshal(config.values, &given) // what can't be read is given to no backend
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = map[string]os.FileInfo{}
	for _, o := range schema {
		if !o.Secret || given[o.Name] == nil {
			continue
		}
		if path, ok := config.files[o.Name]; ok {
			s.files[path] = nil // read once more at the first use: it may have changed by now
		}
		v, err := o.value(given[o.Name])
		if err != nil {
			v = strings.Trim(string(given[o.Name]), `"`)
		}
		switch v := v.(type) {
		case string:
			s.add(v)
		case []string:
			for _, secret := range v {
				s.add(secret)
			}
		}
	}
}

// reread takes the secrets which files hold by now: a plugin reads them again when it
// connects anew, and its driver may quote them. s.mu is held.
func (s *scrubber) reread() {
	for path, was := range s.files {
		now, err := os.Stat(path) // before it is read: a change in between is seen next time
		if err != nil || was != nil && os.SameFile(was, now) && was.ModTime().Equal(now.ModTime()) && was.Size() == now.Size() {
			continue
		}
		s.files[path] = now
		if secret, err := readValue(path); err == nil {
			s.add(secret)
		}
	}
}

// add takes one more secret. s.mu is held.
func (s *scrubber) add(secret string) {
	for _, part := range partsOf(secret) {
		if len(part) >= minSecret {
			inJSON, _ := json.Marshal(part) // as in a log line; a string never fails
			s.forms = append(s.forms, part, inner(string(inJSON)), inner(strconv.Quote(part)), url.QueryEscape(part))
		}
	}
	// The replacer takes the first that fits.
	slices.SortFunc(s.forms, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	s.forms = slices.Compact(s.forms)
	var pairs []string
	for _, form := range s.forms {
		pairs = append(pairs, form, "[secret]")
	}
	s.replacer = strings.NewReplacer(pairs...)
}

// inner is a quoted text without its quotes.
func inner(quoted string) string { return quoted[1 : len(quoted)-1] }

// partsOf returns a secret and the secrets inside it.
func partsOf(s string) []string {
	parts := []string{s}
	for _, m := range urlPassword.FindAllStringSubmatch(s, -1) {
		parts = append(parts, m[1])
		if plain, err := url.PathUnescape(m[1]); err == nil {
			parts = append(parts, plain)
		}
	}
	for _, m := range dsnPassword.FindAllStringSubmatch(s, -1) {
		parts = append(parts, m[1], strings.Trim(m[1], "'"))
	}
	return parts
}

func (s *scrubber) scrub(text string) string { return s.scrubLine(text, false) }

// scrubLine scrubs a text whose end may have been cut off, in the middle of a secret.
func (s *scrubber) scrubLine(text string, cut bool) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reread(); s.replacer != nil {
		text = s.replacer.Replace(text)
	}
	for _, form := range s.forms {
		for n := min(len(form)-1, len(text)); cut && n >= minSecret; n-- {
			if strings.HasSuffix(text, form[:n]) {
				return text[:len(text)-n] + "[secret]"
			}
		}
	}
	return text
}
