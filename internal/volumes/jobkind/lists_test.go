package jobkind

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/golden"
)

const root = "../../../"

// TestLists compares the lists in other languages with the table. With -update, it rewrites them.
func TestLists(t *testing.T) {
	t.Parallel()
	array := func(wanted func(Kind) bool) string { return `["` + strings.Join(Where(wanted), `", "`) + `"]` }
	for _, c := range []struct{ file, place, want string }{
		{"openapi/typescript/src/jobs.ts", `const NEEDS_ETAG = (.*);`, array(Kind.NeedsETag)},
		{"web/static/jobs.js", `const STOPPABLE = (.*);`, array(func(k Kind) bool { return k.Stoppable })},
		{"openapi/openapi.yaml", `\| kind \| needs, besides.*\n.*\n((?: +\|.*\n)+)`, rows(contractRow)},
		{"docs/integrate/api.md", `\| .kind. \| needs, besides.*\n.*\n((?:\|.*\n)+)`, rows(manualRow)},
	} {
		before, _, after := cut(t, c.file, c.place)
		golden.Text(t, root+c.file, before+c.want+after)
	}
}

func TestContractHasAllKinds(t *testing.T) {
	t.Parallel()
	_, enum, _ := cut(t, "openapi/openapi.yaml", `JobKind:\s+type: string\s+enum: \[([^]]*)`)
	got := slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(enum, ",", "")))
	if !slices.Equal(got, Names()) {
		t.Errorf("the contract has the kinds %v, want %v", got, Names())
	}
}

// cut splits a file around the group of a pattern.
func cut(t *testing.T, file, pattern string) (before, group, after string) {
	t.Helper()
	text, err := os.ReadFile(root + file)
	at := regexp.MustCompile(pattern).FindSubmatchIndex(text)
	if at == nil {
		t.Fatalf("%s has no match of %s: %v", file, pattern, err)
	}
	return string(text[:at[2]]), string(text[at[2]:at[3]]), string(text[at[3]:])
}

func rows(row func(Kind) string) string {
	var all strings.Builder
	for _, k := range table {
		all.WriteString(strings.ReplaceAll(row(k), "|  ", "| ") + "\n")
	}
	return all.String()
}

func contractRow(k Kind) string {
	takes := members(k.Takes+when(k.Group, " volumes")) + when(k.TakesSpec, ", all of `VolumeSpec`")
	return fmt.Sprintf("        | `%s` | %s | %s | %s | %s |", k.Name, members(k.Needs), takes,
		when(k.Exclusive, "yes"), when(k.Stoppable, "yes"))
}

func manualRow(k Kind) string {
	return fmt.Sprintf("| `%s` | %s | %s | %s | %s |", k.Name, members(k.Needs), k.Does,
		when(k.Exclusive, "yes"), when(k.Stoppable, "yes"))
}

func members(list string) string {
	return when(list != "", "`"+strings.Join(strings.Fields(list), "`, `")+"`")
}

func when(is bool, text string) string {
	if is {
		return text
	}
	return ""
}
