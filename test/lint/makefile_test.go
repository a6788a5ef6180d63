package lint

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// graven warns of a variable with its prefix that is no setting, which would be the first line of `make run`.
func TestMakefileExportsNoSetting(t *testing.T) {
	t.Parallel()
	if found := regexp.MustCompile(`(?m)^export +GRAVEN_\w+`).FindString(read(t, "Makefile")); found != "" {
		t.Errorf("the Makefile has %q: set the variable in the recipes that need it", found)
	}
}

// GitHub runs each stage of `make test-all`.
func TestWorkflowHasEveryStage(t *testing.T) {
	t.Parallel()
	words := func(name, line string) string {
		found := regexp.MustCompile(line).FindStringSubmatch(read(t, name))
		if found == nil {
			t.Fatalf("%s has no %q", name, line)
		}
		plain := strings.NewReplacer("$(CHECKS)", "checks", "$(addsuffix ", "", "-unless-passed", "", ",", " ", ")", "")
		return strings.Join(strings.Fields(plain.Replace(found[1])), " ")
	}
	if stages, jobs := words("Makefile", `\ntest-all:.*\n\t@tools/stages prereqs tools (.*)`), words(".github/workflows/ci.yaml", `stage: \[(.*)\]`); stages != jobs {
		t.Errorf("make test-all has the stages %q, and the workflow %q", stages, jobs)
	}
}
