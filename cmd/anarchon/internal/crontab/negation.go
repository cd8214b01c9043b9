package crontab

import (
	"regexp"

	"go.yaml.in/yaml/v3"

	"github.com/anarchon-go/anarchon/internal/base/yamlkeys"
)

const negationProblem = "YAML drops the ! at the start of the command, so the command would run without it; " +
	"put the whole command in quotes"

// loneExclamationMark matches a ! that YAML reads as an empty tag if a value starts with it.
var loneExclamationMark = regexp.MustCompile(`!(\s)`)

// droppedNegations returns the lines of a valid jobs file in which an unquoted command starts with the
// shell's !. The YAML parser leaves no trace of an empty tag, so it reads a copy in which the tag has a name.
func droppedNegations(data []byte) (lines []int) {
	if !loneExclamationMark.Match(data) {
		return nil
	}
	doc, err := yamlkeys.Document(loneExclamationMark.ReplaceAll(data, []byte("!not$1")))
	if err != nil || doc == nil {
		return nil
	}

	var visit func(node *yaml.Node)
	visit = func(node *yaml.Node) {
		for i, child := range node.Content {
			isValue := node.Kind == yaml.MappingNode && i%2 == 1
			if isValue && node.Content[i-1].Value == "command" && child.Tag == "!not" {
				lines = append(lines, child.Line)
			}
			visit(child)
		}
	}
	visit(doc)
	return lines
}
