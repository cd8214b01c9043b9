package crontab

import (
	"cmp"
	"path"
	"regexp"
	"strings"
)

// literal matches a word that is not an option and that the shell passes on unchanged.
const literal = `[\w./][\w./:,+@-]*`

// wrappers maps programs that run another program to a pattern for their arguments, whose submatch
// is the other program. The patterns accept only known options and literal words, because anything
// else makes the position of the program uncertain.
var wrappers = map[string]*regexp.Regexp{
	"chronic": wrapperPattern(`-[ev]`, ``),
	"env":     wrapperPattern(`-i|\w+=[\w./:,+@-]*`, ``),
	"exec":    wrapperPattern(`--`, ``),
	"flock":   wrapperPattern(`-[nxseo]+|--(?:nonblock|nb|exclusive|shared|close)|-[wE] *[\d.]+|--(?:wait|timeout)(?:=| +)[\d.]+`, ` +`+literal),
	"ionice":  wrapperPattern(`-t|-[cn] *\d`, ``),
	"nice":    wrapperPattern(`-n *-?\d+|-\d+|--adjustment=-?\d+`, ``),
	"nohup":   wrapperPattern(`--`, ``),
	"sudo":    wrapperPattern(`-[nEH]|-u +`+literal, ``),
	"timeout": wrapperPattern(`--foreground|--preserve-status|(?:-[ks] *|--kill-after=|--signal=)\w[\w.]*`, ` +[\d.]+[smhd]?`),
}

// wrapperPattern matches any number of options, the operands, and a program. A space in option or
// operands also matches a tab.
func wrapperPattern(option, operands string) *regexp.Regexp {
	pattern := `^(?: +(?:` + option + `))*` + operands + ` +((?:~/|\$HOME/)?` + literal + `)(?: |[;&|)]|$)`
	return regexp.MustCompile(strings.ReplaceAll(pattern, " ", `[ \t]`))
}

// wrappedProgram returns the file name of the program that a wrapper such as nice runs, given the
// text after the wrapper. It returns "" if program is not a wrapper or if the result is uncertain.
func wrappedProgram(program, arguments string) string {
	dir, file := path.Split(program)
	pattern := wrappers[file]
	isSystemProgram := dir == "" || dir == "/bin/" || dir == "/usr/bin/"
	if pattern == nil || !isSystemProgram {
		return ""
	}

	m := pattern.FindStringSubmatchIndex(arguments)
	if m == nil {
		return ""
	}

	start, end := m[2], m[3] // of the submatch
	inner := arguments[start:end]
	if name := path.Base(inner); programFile.MatchString(name) {
		return cmp.Or(wrappedProgram(inner, arguments[end:]), name) // inner may be a wrapper too
	}
	return ""
}
