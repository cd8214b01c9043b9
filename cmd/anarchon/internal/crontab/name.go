package crontab

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// assignNames names each job that has no name after its program.
//
// Jobs with the same program are numbered in the sort order of their commands. Unlike file order,
// that order survives reordering, and unlike a hash, it cannot confirm a guess at a secret argument.
// The daemon replaces these numbers with those that its store remembers.
func (p *parser) assignNames() {
	taken := map[string]int{} // the line of each name
	groups := map[string][]*Job{}
	for i := range p.jobs {
		j := &p.jobs[i]
		if j.Name == "" {
			j.HasGeneratedName = true
			program := programName(j.Command)
			groups[program] = append(groups[program], j)
		} else if line, ok := taken[j.Name]; ok {
			p.failf(j.Line, "the job on line %d is also named %q; give each job its own name", line, j.Name)
		} else {
			taken[j.Name] = j.Line
		}
	}

	for _, program := range slices.Sorted(maps.Keys(groups)) {
		jobs := groups[program]
		slices.SortStableFunc(jobs, func(a, b *Job) int {
			return cmp.Or(
				cmp.Compare(a.Command, b.Command),
				cmp.Compare(a.User, b.User),
				slices.Compare(a.Env, b.Env),
				cmp.Compare(a.Schedule.String(), b.Schedule.String()),
			)
		})

		n := 0
		for _, j := range jobs {
			for j.Name == "" || taken[j.Name] != 0 {
				n++
				j.Name = NumberedName(program, n)
			}
		}
	}
}

// Program returns the name that the job would get if it had no name and were alone in its file.
func (j Job) Program() string { return programName(j.Command) }

// NumberedName returns the generated name of a program's job. Numbers start at 1.
func NumberedName(program string, number int) string {
	if number == 1 {
		return program
	}
	return fmt.Sprintf("%s:%d", program, number)
}

// SplitName is the inverse of [NumberedName]. It returns any other name whole, with the number 1.
func SplitName(name string) (program string, number int) {
	const maxNumberBits = 19
	program, digits, _ := strings.Cut(name, ":")
	if n, err := strconv.ParseUint(digits, 10, maxNumberBits); err == nil && n > 1 && NumberedName(program, int(n)) == name {
		return program, int(n)
	}
	return name, 1
}

// plainText matches an escape or a variable, whose end is certain without parsing nested shell syntax.
const plainText = `\\.|\$\w+|\$\{\w+\}`

var (
	// shellToken matches a separator, or a word together with the character that ends it.
	shellToken = regexp.MustCompile(`^[ \t]*(?:(&&|\|\||;|\()|((?:` + plainText +
		`|[<>]&|'[^']*'|"(?:` + plainText +
		"|[^\"\\\\$`])*\"|[^ \\t'\"\\\\$`;&|()])+)([ \\t;&|)]|$))")
	assignment = regexp.MustCompile(`^\w+=`)
	// programFile matches the file names that are used as job names. They contain no colon, so they
	// cannot collide with a numbered name.
	programFile = regexp.MustCompile(`^[\pL\pN_][\pL\pN_.+-]{0,47}$`)

	// preludes are commands that usually only prepare or guard the command after them.
	preludes = []string{"cd", "test", "[", "command", "sleep", "export", "set", "umask", "source", ".", "for"}
	// keywords are the reserved words of the shell that are followed by a command or a separator.
	keywords = []string{"{", "}", "!", "if", "then", "elif", "else", "fi", "while", "until", "do", "done"}
)

// programName returns the file name of the first program in a shell command, skipping assignments,
// preludes and wrappers. It stops at any syntax that it does not fully understand, such as a command
// substitution, because it could otherwise mistake an argument for a program.
func programName(command string) string {
	fallback := ""       // the first prelude that is a valid name
	inArguments := false // the words up to the next separator are the arguments of a prelude
	for {
		m := shellToken.FindStringSubmatch(command)
		if m == nil {
			return cmp.Or(fallback, "job")
		}
		separator := m[1]
		word, wordEnd := m[2], m[3]
		isNested := separator == "(" && inArguments
		if isNested || strings.HasPrefix(word, "#") {
			return cmp.Or(fallback, "job")
		}

		command = command[len(m[0])-len(wordEnd):]
		if word == "" {
			inArguments = false
			continue
		}
		if inArguments || slices.Contains(keywords, word) || assignment.MatchString(word) {
			continue
		}

		name := path.Base(strings.Trim(word, `"'`))
		// A quoted word with blanks may be a whole command line that was quoted by mistake.
		isValid := programFile.MatchString(name) && !strings.ContainsAny(word, "<>= \t")
		switch {
		case slices.Contains(preludes, word):
			inArguments = true
			if isValid {
				fallback = cmp.Or(fallback, name)
			}
		case isValid:
			return cmp.Or(wrappedProgram(word, command), name)
		default:
			return cmp.Or(fallback, "job")
		}
	}
}
