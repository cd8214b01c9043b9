//go:build linux || darwin

package shell

import (
	"regexp"
	"strings"

	"github.com/anarchon-go/anarchon/internal/textutil"
)

// When a signal ends a process, bash reports the status and the command of each process of the pipeline:
//
//	/bin/bash: line 1: 4242 Killed                  dump -pSECRET
//	      4243 Done                    | gzip
var (
	// firstProcess matches the first line, which can continue an unfinished line of the process. Inside
	// a function, bash calls itself "environment". The report of a script has the script's name instead.
	// The process id is padded to five columns and precedes a word, unlike a number in another message.
	firstProcess = regexp.MustCompile(`(?m)(?:bash|environment|(?:^|/)sh): [^:\n]*\d[^:\n]*: +[ \d]{4}\d+ ([^[:punct:]\d ].*)`)
	nextProcess  = regexp.MustCompile(`\n {5,}\d+ ([^|\n]*)\| `)
)

// statusBytes is the length to which bash pads a status, in any language.
const statusBytes = 24

// hideKilledCommand reduces bash's report to its statuses, because the commands may contain secrets.
// It also drops the rest of stderr, because a command can have several lines and nothing marks its end.
func hideKilledCommand(stderr string) string {
	first := firstProcess.FindStringSubmatchIndex(stderr)
	if first == nil {
		return stderr
	}

	statuses := []string{statusOf(stderr[first[2]:first[3]])}
	for _, next := range nextProcess.FindAllStringSubmatch(stderr[first[1]:], -1) {
		if status := statusOf(next[1]); status != "" { // bash omits a status that repeats the first
			statuses = append(statuses, status)
		}
	}
	return stderr[:first[2]] + strings.Join(statuses, " | ") + "; the log has the details"
}

// statusOf returns the status from the text that follows a process id.
func statusOf(text string) string {
	padded := []byte(text[:min(len(text), statusBytes)])
	return strings.TrimSpace(string(textutil.TrimPartialRune(padded)))
}
