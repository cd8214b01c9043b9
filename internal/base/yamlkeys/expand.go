package yamlkeys

import (
	"fmt"

	"go.yaml.in/yaml/v4"
)

// nodeSize is what a node adds to the expanded size besides its text, so that empty values count.
const nodeSize = 8

// Expand replaces each alias below root with the value of its anchor, and each merge key (<<) with
// the keys that it names. A mapping's own keys take precedence over merged keys, and an earlier
// merged mapping over a later one. The value of an alias keeps the line of the alias.
//
// Expand fails if an anchor contains its own alias, or if the document would exceed about maxSize
// bytes with every alias written out. The second check bounds the work of code that reads the result.
func Expand(root *yaml.Node, maxSize int) error {
	e := expander{maxSize: maxSize, anchorSizes: map[*yaml.Node]int{}}
	return e.expand(root)
}

type expander struct {
	size, maxSize int                // expanded size of the nodes visited so far, and its limit
	anchorSizes   map[*yaml.Node]int // expanded size of each anchored node that is complete
}

// expand visits nodes in document order, so it completes an anchor before any alias outside it.
func (e *expander) expand(node *yaml.Node) error {
	if node.Kind == yaml.AliasNode {
		size, complete := e.anchorSizes[node.Alias]
		if !complete {
			return fmt.Errorf("line %d: the alias %s is inside its own anchor; remove the alias", node.Line, Quote("*"+node.Value))
		}

		value := *node.Alias
		value.Line = node.Line
		value.Column = node.Column
		value.Anchor = ""
		*node = value
		return e.grow(size, node.Line)
	}

	start := e.size
	if err := e.grow(nodeSize+len(node.Value), node.Line); err != nil {
		return err
	}
	for _, child := range node.Content {
		if err := e.expand(child); err != nil {
			return err
		}
	}
	if node.Anchor != "" {
		e.anchorSizes[node] = e.size - start
	}

	if node.Kind == yaml.MappingNode {
		return applyMergeKey(node)
	}
	return nil
}

func (e *expander) grow(size, line int) error {
	e.size += size
	if e.size > e.maxSize {
		return fmt.Errorf("line %d: with its aliases expanded, the file is larger than the limit of %d MB; "+
			"use fewer or shorter values, or split the file", line, e.maxSize>>20)
	}
	return nil
}

// applyMergeKey replaces the merge key of a mapping whose children are already expanded.
func applyMergeKey(mapping *yaml.Node) error {
	// Content alternates between keys and values.
	at := -1 // the index of the merge key
	for i := 0; i < len(mapping.Content); i += 2 {
		if key := mapping.Content[i]; key.Tag == "!!merge" {
			if at >= 0 {
				return fmt.Errorf("line %d: duplicate key \"<<\"; to merge several mappings, write <<: [*a, *b]", key.Line)
			}
			at = i
		}
	}
	if at < 0 {
		return nil
	}

	value := mapping.Content[at+1]
	sources := []*yaml.Node{value}
	if value.Kind == yaml.SequenceNode {
		sources = value.Content
	}
	mapping.Content = append(mapping.Content[:at], mapping.Content[at+2:]...)

	present := map[string]bool{}
	recorded := 0
	for _, source := range sources {
		if source.Kind != yaml.MappingNode {
			return fmt.Errorf("line %d: the value of \"<<\" must be a mapping or a list of mappings, such as <<: *base", source.Line)
		}

		// Keys are recorded between sources, so that Each still finds a duplicate within one source.
		for ; recorded < len(mapping.Content); recorded += 2 {
			present[mapping.Content[recorded].Value] = true
		}
		for i := 0; i < len(source.Content); i += 2 {
			if !present[source.Content[i].Value] {
				mapping.Content = append(mapping.Content, source.Content[i:i+2]...)
			}
		}
	}
	return nil
}
