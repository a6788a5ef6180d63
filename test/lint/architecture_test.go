package lint

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"testing"
)

// TestArchitecture checks that table.go describes each package, and that ARCHITECTURE.md lists only packages of Table.
func TestArchitecture(t *testing.T) {
	t.Parallel()
	page, err1 := os.ReadFile("../../docs/ARCHITECTURE.md")
	source, err2 := os.ReadFile("table.go")
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	for _, problem := range compareMap(string(page), string(source), Table()) {
		t.Error(problem)
	}
	table := []Package{{Path: "a"}, {Path: "b"}, {Path: "d", Harness: true}}
	if got := compareMap("| `a` | … |\n| `c` | … |\n", "// A.\n{Path: \"a\"},\n{Path: \"b\"},", table); len(got) != 3 {
		t.Errorf("an undescribed package and harness, and an unknown folder, gave %q, want 3 problems", got)
	}
}

// compareMap says which rows lack a comment in the table's source, and which of a page's folders have no row.
func compareMap(page, source string, table []Package) (problems []string) {
	described := map[string]bool{}
	for _, row := range regexp.MustCompile(`// .+\s+\{\s*Path: "([^"]+)"`).FindAllStringSubmatch(source, -1) {
		described[row[1]] = true
	}
	for _, row := range table {
		if !described[row.Path] {
			problems = append(problems, "table.go has no comment above the row of "+row.Path+": say what it holds")
		}
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\| .+ \\|$").FindAllStringSubmatch(page, -1) {
		if !slices.ContainsFunc(table, func(p Package) bool { return p.Path == row[1] }) {
			problems = append(problems, "ARCHITECTURE.md has a row for "+row[1]+", which Table lacks")
		}
	}
	return problems
}
