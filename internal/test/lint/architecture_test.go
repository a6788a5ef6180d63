package lint

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestArchitecture compares the table of folders in ARCHITECTURE.md with Table.
func TestArchitecture(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range compareMap(string(page), Table()) {
		t.Error(problem)
	}
	wrong := "| `a` | … |\n| `c` | … |\n"
	if got := compareMap(wrong, []Package{{Path: "a"}, {Path: "b"}, {Path: "d", Harness: true}}); len(got) != 3 {
		t.Errorf("a missing folder, a missing harness and an unknown folder gave %d problems, want 3: %q", len(got), got)
	}
}

// compareMap says where a page's table of folders differs from the import table.
func compareMap(page string, table []Package) (problems []string) {
	listed := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\| .+ \\|$").FindAllStringSubmatch(page, -1) {
		listed[row[1]] = true
	}
	for _, row := range table {
		switch {
		case row.Harness, row.Forwards:
			if !strings.Contains(page, "`"+row.Path+"`") {
				problems = append(problems, "ARCHITECTURE.md does not name "+row.Path)
			}
		case !listed[row.Path]:
			problems = append(problems, "ARCHITECTURE.md has no row for "+row.Path)
		}
		delete(listed, row.Path)
	}
	for name := range listed {
		problems = append(problems, "ARCHITECTURE.md has a row for "+name+", which Table lacks")
	}
	return problems
}
