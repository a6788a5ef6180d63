package lint

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestArchitecture compares the table of folders in ARCHITECTURE.md with Table.
func TestArchitecture(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range compareMap(string(page), Table()) {
		t.Error(problem)
	}
	wrong := "| `a` | … | `b` |\n| `c` | … | – |\n"
	if got := compareMap(wrong, []Package{{Path: "a"}, {Path: "b"}, {Path: "d", Harness: true}}); len(got) != 4 {
		t.Errorf("a wrong import, a missing folder, a missing harness and an unknown folder gave %d problems, want 4: %q", len(got), got)
	}
}

// compareMap says where a page's table of folders differs from the import table.
func compareMap(page string, table []Package) (problems []string) {
	quoted := regexp.MustCompile("`([^`]+)`")
	listed := map[string][]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\| .* \\| (.+) \\|$").FindAllStringSubmatch(page, -1) {
		imports := []string{}
		for _, name := range quoted.FindAllStringSubmatch(row[2], -1) {
			imports = append(imports, name[1])
		}
		if row[2] == "everything below" {
			imports = []string{Everything}
		}
		listed[row[1]] = imports
	}
	for _, row := range table {
		imports, ok := listed[row.Path]
		delete(listed, row.Path)
		want := slices.Sorted(slices.Values(row.Imports))
		slices.Sort(imports)
		switch {
		case row.Harness, row.Forwards:
			if !strings.Contains(page, "`"+row.Path+"`") {
				problems = append(problems, "ARCHITECTURE.md does not name "+row.Path)
			}
		case !ok:
			problems = append(problems, "ARCHITECTURE.md has no row for "+row.Path)
		case !slices.Equal(imports, want):
			problems = append(problems, "ARCHITECTURE.md lets "+row.Path+" import "+strings.Join(imports, ", ")+"; Table has "+strings.Join(want, ", "))
		}
	}
	for name := range listed {
		problems = append(problems, "ARCHITECTURE.md has a row for "+name+", which Table lacks")
	}
	return problems
}
