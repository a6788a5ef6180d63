package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// habitsSince is the last commit without the rules of TestHabits. Its lines may stay, and may move to any file.
const habitsSince = "5b8e4ecc"

// TestHabits keeps two forms that are easily misread out of new and changed lines of Go.
func TestHabits(t *testing.T) {
	t.Parallel()
	for _, finding := range badHabits(t, os.DirFS(repositoryRoot), linesOf(t, habitsSince)) {
		t.Error(finding)
	}
}

func TestOnlyNewLinesHaveBadHabits(t *testing.T) {
	t.Parallel()
	tree := fstest.MapFS{"a.go": {Data: []byte(`package a
func f() {
	if do(); a {}
	if b := do(); b {}
	if _ = do(); c {}
	_ = a || b && c
	_ = (a && b) || (c && d)
	if old(); a && b || c {}
}`)}}
	var places []string
	for _, finding := range badHabits(t, tree, knownLines("if old(); a && b || c {}")) {
		place, _, _ := strings.Cut(finding, ": ")
		places = append(places, place)
	}
	if want := []string{"a.go:3", "a.go:5", "a.go:6"}; !slices.Equal(places, want) {
		t.Errorf("got %q, want %q", places, want)
	}
}

func badHabits(t *testing.T, root fs.FS, known func(line string) bool) (findings []string) {
	t.Helper()
	eachWrittenFile(t, root, func(name, text string) {
		positions, lines := token.NewFileSet(), strings.Split(text, "\n")
		file, err := parser.ParseFile(positions, name, text, parser.SkipObjectResolution)
		if err != nil {
			return // a sample in testdata; the compiler reports any other file
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if at, remedy := badHabit(n); remedy != "" {
				if line := positions.Position(at).Line; !known(lines[line-1]) {
					findings = append(findings, fmt.Sprintf("%s:%d: %s", name, line, remedy))
				}
			}
			return true
		})
	})
	return findings
}

func badHabit(n ast.Node) (at token.Pos, remedy string) {
	switch n := n.(type) {
	case *ast.IfStmt:
		if ignoresResult(n.Init) {
			return n.Pos(), "make this call a statement of its own, before the if"
		}
	case *ast.BinaryExpr:
		for _, operand := range []ast.Expr{n.X, n.Y} {
			if and, ok := operand.(*ast.BinaryExpr); ok && n.Op == token.LOR && and.Op == token.LAND {
				return and.OpPos, "put parentheses around && within ||"
			}
		}
	}
	return token.NoPos, ""
}

func ignoresResult(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.ExprStmt:
		_, isCall := s.X.(*ast.CallExpr)
		return isCall
	case *ast.AssignStmt:
		return !slices.ContainsFunc(s.Lhs, func(e ast.Expr) bool {
			name, ok := e.(*ast.Ident)
			return !ok || name.Name != "_"
		})
	}
	return false
}
