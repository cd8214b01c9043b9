package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
)

// mutateGo finds the mutants of a Go file and returns the name of its package.
func mutateGo(s *source) (string, error) {
	s.comment = "//"
	file, err := parser.ParseFile(token.NewFileSet(), s.path, s.text, parser.SkipObjectResolution)
	if err != nil {
		return "", err
	}

	for _, decl := range file.Decls {
		m := goMutator{source: s, base: file.FileStart, done: map[ast.Expr]bool{}}
		if f, ok := decl.(*ast.FuncDecl); ok {
			m.scope = f.Name.Name + ":"
		}
		ast.PreorderStack(decl, nil, m.visit)
	}
	return file.Name.Name, nil
}

type goMutator struct {
	*source
	base  token.Pos
	scope string
	done  map[ast.Expr]bool // the parts of the conditions that were already mutated
}

func (m goMutator) span(n ast.Node) (from, to int) {
	return int(n.Pos() - m.base), int(n.End() - m.base)
}

func (m goMutator) visit(n ast.Node, parents []ast.Node) bool {
	switch n := n.(type) {
	case *ast.GenDecl:
		return n.Tok != token.CONST
	case *ast.IfStmt:
		m.condition(n.Cond, noJunction, noJunction)
	case *ast.ForStmt:
		if n.Cond != nil {
			m.condition(n.Cond, or, noJunction) // "or" omits the mutant that loops forever
		}
	case *ast.CaseClause:
		if sw, ok := parents[len(parents)-2].(*ast.SwitchStmt); ok && sw.Tag == nil {
			for _, e := range n.List {
				m.condition(e, noJunction, noJunction)
			}
		}
	case *ast.BinaryExpr:
		isBoolean := n.Op.Precedence() <= token.EQL.Precedence() // a comparison, && or ||
		if isBoolean && !m.done[n] {
			m.condition(n, noJunction, noJunction)
		}
	case *ast.ReturnStmt:
		if returnsUncheckedError(n, parents) {
			from, to := m.span(n.Results[len(n.Results)-1])
			id := m.add(m.scope, from, to, dropError)
			m.wrap(from, to, fmt.Sprintf("mutantError(%d, ", id), ")")
		}
	case ast.Stmt:
		if isWrite(n) && slices.Contains(statementsOf(parents[len(parents)-1]), n) {
			from, to := m.span(n)
			id := m.add(m.scope, from, to, dropStmt)
			m.wrap(from, to, fmt.Sprintf("if mutantKeeps(%d) { ", id), " }")
		}
	}
	return true
}

// condition mutates each operand of e. previous and next are the operators beside e.
func (m goMutator) condition(e ast.Expr, previous, next junction) {
	m.done[e] = true
	switch e := e.(type) {
	case *ast.ParenExpr:
		m.condition(e.X, noJunction, noJunction)
		return
	case *ast.UnaryExpr:
		if inner, ok := e.X.(*ast.ParenExpr); ok && e.Op == token.NOT {
			m.condition(inner, noJunction, noJunction)
			return
		}
	case *ast.BinaryExpr:
		junctions := map[token.Token]junction{token.LAND: and, token.LOR: or}
		if j := junctions[e.Op]; j != noJunction {
			m.condition(e.X, previous, j)
			m.condition(e.Y, j, next)
			return
		}
	}

	from, to := m.span(e)
	m.addCondition(m.scope, from, to, previous, next)
}

func statementsOf(n ast.Node) []ast.Stmt {
	switch n := n.(type) {
	case *ast.BlockStmt:
		return n.List
	case *ast.CaseClause:
		return n.Body
	case *ast.CommClause:
		return n.Body
	}
	return nil
}

// isWrite reports whether a statement can have an effect beyond the function's variables.
func isWrite(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.ExprStmt:
		call, ok := s.X.(*ast.CallExpr)
		return ok && isDroppable(call)
	case *ast.DeferStmt:
		return isDroppable(s.Call)
	case *ast.IncDecStmt:
		_, variable := s.X.(*ast.Ident)
		return !variable
	case *ast.AssignStmt:
		_, variable := s.Lhs[0].(*ast.Ident)
		_, call := s.Rhs[0].(*ast.CallExpr)
		return s.Tok != token.DEFINE && (call || !variable)
	}
	return false
}

// isDroppable excludes panic, without which a function may not compile, and mutexes, which the race
// detector checks.
func isDroppable(call *ast.CallExpr) bool {
	switch f := call.Fun.(type) {
	case *ast.Ident:
		return f.Name != "panic"
	case *ast.SelectorExpr:
		return !slices.Contains([]string{"Lock", "Unlock", "RLock", "RUnlock"}, f.Sel.Name)
	}
	return true
}

// returnsUncheckedError reports whether ret passes on an error at the top level of its function. An
// error that is returned under a condition has that condition's mutants.
func returnsUncheckedError(ret *ast.ReturnStmt, parents []ast.Node) bool {
	var results *ast.FieldList
	switch f := parents[len(parents)-2].(type) {
	case *ast.FuncDecl:
		results = f.Type.Results
	case *ast.FuncLit:
		results = f.Type.Results
	}
	if len(ret.Results) == 0 || results.NumFields() != len(ret.Results) {
		return false
	}

	return isIdent(results.List[len(results.List)-1].Type, "error") && !isIdent(ret.Results[len(ret.Results)-1], "nil")
}

func isIdent(e ast.Expr, name string) bool {
	id, ok := e.(*ast.Ident)
	return ok && id.Name == name
}
