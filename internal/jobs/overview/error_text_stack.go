package overview

import (
	"regexp"
	"slices"
	"strings"
)

// A stack trace is recognized by its shape: consecutive lines that are indented or numbered, and that
// name a position in the code and nothing else. A diagnostic differs in that a message follows its
// position. The frames of Python do not match, and need not, because they precede the message.
var (
	// commonFrame matches the lines of Java, Node.js and Ruby that are frames whatever the function is
	// called. A file has a letter, which a time of day lacks.
	commonFrame = regexp.MustCompile(`^(?:[ \t]+at (?:.*\)|\S*\pL\S*:\d+)(?: \{| ~?\[.*\])?$|\t\.\.\. \d+ |\tfrom .*:\d+:in )`)
	// frameMarker matches the word or number that introduces a frame, and captures the start of the
	// rest. The log of "docker build" has numbers too, but a time follows them.
	frameMarker = regexp.MustCompile(`^(?:\s+(?:at|from|thrown in|@|\d+:|\[\d+\])|\s*#\d+)\s+(?:async )?(?:new )?([^\d\s]|0x)`)
	// fileBeforeLine matches the word that precedes a line number. A file needs a directory or a column,
	// because it could otherwise be a host with a port.
	fileBeforeLine = regexp.MustCompile(`(?:[^/][/\\][^/]+|\pL:\d+):$`)
	// leadingPosition matches a position that a function follows.
	leadingPosition = regexp.MustCompile(`^(?:\(.*\) )?\S+(?:\(\d+\): \S+\(|:\d+: \S+/\d+$|(?::\d+|\]): in )`)
	// leadingCall matches a function that precedes its position.
	leadingCall = regexp.MustCompile(`^[^\s(]+(?:\(| \(\S+\)$)| called at `)
	// quotedFunction matches a position with a quoted function, which is a frame even without indentation.
	quotedFunction = regexp.MustCompile("^(?:\\s+from .*|\\S+):\\d+:in [`'][^']*'$")
	// qualifiedName matches a function in a frame that may lack a position.
	qualifiedName = regexp.MustCompile(`^(?:[^\s(]+\.[^\s(]+\((?:\D.*)?\)|\S*\pL::\pL\S*$)`)
	// sentence matches text that starts with plain words, as a message does.
	sentence = regexp.MustCompile(`^\s*(?:[-*] )?[\pL']+:? \pL+(?:$|:| [^(])`)
	// traceHeading matches the line that announces a trace.
	traceHeading = regexp.MustCompile(`^(?i:stack ?(?:back)?trace(?:back)?):$`)
	// traceFiller matches the notes between frames.
	traceFiller = regexp.MustCompile(`^(?:\s+\.\.\.\s|\s*--- End of .* ---$)`)

	// The functions in a trace of Go are not indented, and the last line of a stored panic may be truncated.
	goroutineHeading = regexp.MustCompile(`^goroutine \d+ .*:$`)
	goroutineLine    = regexp.MustCompile(`^(?:\t|created by |\.\.\..* elided|[^\s(]*(?:\(|$))`)
)

// minUnmarkedFrames is the number of positions that make a stack trace of lines without a frameMarker.
const minUnmarkedFrames = 3

// TrimStacks removes the stack traces that follow their message from an error, so that the cause is
// at the end of the result. Of the last trace it keeps the first lines that fit in keepBytes, and marks
// the omission if it kept any. It also removes the long objects that Node.js prints after a trace.
func TrimStacks(s string, keepBytes int) string {
	lines := dropNodeObjects(strings.Split(s, "\n"))
	kept := []string{lines[0]} // no message precedes the first line
	var lastTrace []string
	var lastIndex int // the position of lastTrace in kept
	for rest := lines[1:]; len(rest) > 0; {
		n, isTrace := scanFrames(rest)
		n = max(n, 1)
		if isTrace {
			lastTrace = rest[:n]
			lastIndex = len(kept)
		} else {
			kept = append(kept, rest[:n]...)
		}
		rest = rest[n:]
	}

	kept = slices.Insert(kept, lastIndex, firstFrames(lastTrace, keepBytes)...)
	return strings.Join(kept, "\n")
}

// firstFrames returns the first lines of trace that fit in maxBytes. An ellipsis follows an incomplete trace.
func firstFrames(trace []string, maxBytes int) []string {
	for i, line := range trace {
		maxBytes -= len(line) + 1
		if maxBytes < 0 {
			if i == 0 {
				return nil
			}
			return append(trace[:i:i], "\t…")
		}
	}
	return trace
}

// scanFrames returns the number of leading lines that could be part of a stack trace, and reports
// whether those lines are a trace.
func scanFrames(lines []string) (n int, isTrace bool) {
	if goroutineHeading.MatchString(lines[0]) {
		for n < len(lines) && (goroutineLine.MatchString(lines[n]) || goroutineHeading.MatchString(lines[n])) {
			n++
		}
		return n, true
	}

	positions := 0
	for ; n < len(lines); n++ {
		switch classifyLine(lines[n]) {
		case lineFrame:
			isTrace = true
		case lineNumberedName:
			isTrace = isTrace || traceHeading.MatchString(lines[0])
		case linePosition:
			positions++
		case lineText:
			if n+1 == len(lines) || !isTwoLineFrame(lines[n], lines[n+1]) {
				return n, isTrace
			}
			n++
			positions++
		}
		isTrace = isTrace || positions >= minUnmarkedFrames
	}
	return n, isTrace
}

// isTwoLineFrame reports whether function is a bare name, and position is the place of its code. A
// name above a complete frame is that of an exception without a message.
func isTwoLineFrame(function, position string) bool {
	isBareName := strings.Contains(function, ".") && !strings.Contains(function, " ")
	if !isBareName || !strings.HasPrefix(position, "\t") {
		return false
	}
	return !sentence.MatchString(position) && endsWithPosition(position) && !commonFrame.MatchString(position)
}

// lineKind is the evidence that a line gives for a stack trace.
type lineKind int

const (
	lineText         lineKind = iota // not part of a trace
	lineFiller                       // part of a trace if it adjoins one
	lineNumberedName                 // a numbered name without a position, which is a frame after a traceHeading
	linePosition                     // an indented position with a function, which is a frame if there are several
	lineFrame                        // a frame, even on its own
)

func classifyLine(line string) lineKind {
	if commonFrame.MatchString(line) {
		return lineFrame
	}
	if strings.Contains(line, ":in ") && quotedFunction.MatchString(line) {
		return lineFrame
	}
	if traceHeading.MatchString(line) || traceFiller.MatchString(line) {
		return lineFiller
	}

	if marker := frameMarker.FindStringSubmatchIndex(line); marker != nil {
		frameStart := marker[2] // where the capture group begins
		switch frame := line[frameStart:]; {
		case sentence.MatchString(frame):
			return lineText
		case hasPosition(frame):
			return lineFrame
		case qualifiedName.MatchString(frame):
			if strings.ContainsAny(line[:frameStart], "0123456789") {
				return lineNumberedName
			}
			return lineFrame
		}
		return lineFiller
	}

	frame := strings.TrimLeft(line, " \t")
	isIndented := frame != line
	if !isIndented || sentence.MatchString(line) || !hasPosition(frame) {
		return lineText
	}
	if leadingCall.MatchString(frame) || leadingPosition.MatchString(frame) {
		return linePosition
	}
	return lineText
}

// hasPosition reports whether frame names a line of source code.
func hasPosition(frame string) bool {
	return endsWithPosition(frame) || (strings.Contains(frame, ": ") && leadingPosition.MatchString(frame))
}

// endsWithPosition reports whether frame ends with a file and a line number. It avoids a regular
// expression for the whole frame, which takes several times as long.
func endsWithPosition(frame string) bool {
	frame, _, _ = strings.Cut(frame, " +0x")
	frame = strings.TrimRight(frame, ") {")
	rest := strings.TrimRight(frame, "0123456789")

	switch {
	case rest == frame:
		return false
	case strings.HasSuffix(rest, " line ") || strings.HasSuffix(rest, ":line "):
		return strings.Contains(rest, ".")
	}

	lastWord := rest[strings.LastIndexByte(rest, ' ')+1:]
	return strings.HasSuffix(rest, ":") && fileBeforeLine.MatchString(lastWord)
}
