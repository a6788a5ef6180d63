package mutate

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// Program is the tests of a folder, built so that each run may be without another rule.
type Program struct {
	binary string
	apart  map[string]map[string]string // by rule: the weakened files of those that need a build of their own
}

// Build builds the tests of the current folder once for all mutations, since a build takes longer than most runs. root is the module's folder.
func Build(t testing.TB, root string, all []Mutation) *Program {
	t.Helper()
	p, switched, known := &Program{apart: map[string]map[string]string{}}, switches{}, map[string]bool{}
	for _, m := range all {
		if known[m.Rule] {
			t.Fatalf("two mutations have the name %q", m.Rule)
		}
		known[m.Rule] = true
		weakened, err := patched(root, m)
		if err != nil {
			t.Fatal(err)
		}
		if fits, err := switched.add(m.Rule, weakened); err != nil {
			t.Fatalf("%s: %v", m.Rule, err)
		} else if !fits {
			p.apart[m.Rule] = weakened
		}
	}
	p.binary = BuildWith(t, switched.sources())
	return p
}

// Without returns what runs the tests without a rule. With "", they have all rules.
func (p *Program) Without(t testing.TB, rule string) func(args ...string) *exec.Cmd {
	t.Helper()
	binary := p.binary
	if weakened, ok := p.apart[rule]; ok {
		binary = BuildWith(t, weakened)
	}
	return func(args ...string) *exec.Cmd {
		cmd := exec.Command(binary, args...)
		cmd.Env = append(os.Environ(), fmt.Sprint(ruleVariable, "=", rule))
		return cmd
	}
}
