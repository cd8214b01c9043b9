package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// luaToken matches the tokens of the subset of Lua that the scripts use, which has no long strings
// or block comments.
var luaToken = regexp.MustCompile(`--.*|'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|\w+|[=~<>]=|\.+|\n|\S`)

// luaNode is a token, or a pair of brackets with the nodes between them.
type luaNode struct {
	text     string // the token, or the opening bracket
	from, to int
	inner    []luaNode
}

// is reports whether the node's text is one of the words, which are separated by spaces.
func (n luaNode) is(words string) bool { return slices.Contains(strings.Split(words, " "), n.text) }

const (
	luaKeywords    = "break do else elseif end for function if in local repeat return then until while"
	luaComparisons = "== ~= < <= > >="
)

// mutateLua finds the mutants of a Lua file. It expects statements and conditions to end with their
// line, unless the line ends inside brackets or with an operator.
func mutateLua(s *source) error {
	s.comment = "--"
	open := []luaNode{{}} // a stack: the whole file, and then each bracket that is not closed yet
	for _, at := range luaToken.FindAllStringIndex(s.text, -1) {
		n := luaNode{text: s.text[at[0]:at[1]], from: at[0], to: at[1]}
		siblings := open[len(open)-1].inner
		continuesLine := n.is("\n") && len(siblings) > 0 && siblings[len(siblings)-1].is("= , .. and or")
		switch {
		case strings.HasPrefix(n.text, s.comment), continuesLine:
			continue
		case n.is("( [ {"):
			open = append(open, n)
			continue
		case n.is(") ] }") && len(open) > 1:
			n, open = open[len(open)-1], open[:len(open)-1]
			n.to = at[1]
		}
		open[len(open)-1].inner = append(open[len(open)-1].inner, n)
	}

	if len(open) > 1 {
		return fmt.Errorf("%s: the bracket at byte %d is not closed", s.path, open[1].from)
	}

	const inCondition = false
	file := open[0]
	mutateLuaStatements(s, file.inner)
	mutateLuaOperands(s, file.inner, inCondition)
	return nil
}

// mutateLuaStatements drops each call and assignment. Calls that raise an error are left to the
// mutants of their conditions.
func mutateLuaStatements(s *source, nodes []luaNode) {
	for i, first := range nodes {
		startsStatement := i == 0 || nodes[i-1].is("\n then else do")
		if !startsStatement || first.is("\n error damaged "+luaKeywords) {
			continue
		}

		last := i
		for last+1 < len(nodes) && !nodes[last+1].is("\n "+luaKeywords) {
			last++
		}
		id := s.add("", first.from, nodes[last].to, dropStmt)
		s.wrap(first.from, nodes[last].to, fmt.Sprintf("if mutantKeeps(%d) then ", id), " end")
	}
}

// mutateLuaOperands forces the operands of conditions, all comparisons, and the selectors in
// expressions of the form "selector and a or b".
func mutateLuaOperands(s *source, nodes []luaNode, inCondition bool) {
	junctions := map[string]junction{"and": and, "or": or}
	var previous junction
	for len(nodes) > 0 {
		// Cut the next operand and its separator off nodes.
		n := slices.IndexFunc(nodes, func(n luaNode) bool { return n.is("\n , = and or " + luaKeywords) })
		var separator luaNode
		operand := nodes
		nodes = nil
		if n >= 0 {
			separator = operand[n]
			nodes = operand[n+1:]
			operand = operand[:n]
		}

		next := junctions[separator.text]
		hasComparison := slices.ContainsFunc(operand, func(n luaNode) bool { return n.is(luaComparisons) })
		isCondition := inCondition || next == and || hasComparison
		isGroup := isLuaGroup(operand)
		canVary := len(operand) > 0 && !operand[0].is("true")
		if isCondition && !isGroup && canVary {
			s.addCondition("", operand[0].from, operand[len(operand)-1].to, previous, next)
		}

		for _, part := range operand {
			mutateLuaOperands(s, part.inner, isCondition && isGroup)
		}

		previous = next
		continuesCondition := inCondition && next != noJunction
		inCondition = separator.is("if elseif while") || continuesCondition
	}
}

// isLuaGroup reports whether an operand is an expression in parentheses, or the negation of one.
func isLuaGroup(operand []luaNode) bool {
	switch len(operand) {
	case 1:
		return operand[0].is("(")
	case 2:
		return operand[0].is("not") && operand[1].is("(")
	}
	return false
}
