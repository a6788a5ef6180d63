package mutate

import (
	"slices"
	"strings"
	"testing"
)

// limit ends a run that hangs. Such a run has noticed nothing.
const limit = "-test.timeout=10m"

// Scenarios are tests with assertions about promises.
type Scenarios struct {
	Args []string // that choose the tests
	// TimeOut is in the message of a test that has waited in vain. A slow machine has the same effect, so such a test has noticed nothing.
	TimeOut string
}

// Notice runs the scenarios of the current folder with all rules, when they must pass, and without each rule, when an assertion must fail. root is the
// module's folder.
func (s Scenarios) Notice(t *testing.T, root string, all []Mutation) {
	t.Helper()
	program, args := buildUnlessShort(t, root, all), slices.Concat(s.Args, []string{limit, "-test.failfast"})
	t.Run("control", func(t *testing.T) {
		t.Parallel()
		if out, err := program.Without(t, "")(args...).CombinedOutput(); err != nil {
			t.Fatalf("with all rules: %v\n%s", err, out)
		}
	})
	forEach(t, all, func(t *testing.T, rule string) {
		out, err := program.Without(t, rule)(args...).CombinedOutput()
		failed := s.assertion(string(out))
		if err == nil || failed == "" {
			t.Fatalf("without the rule %q no assertion has failed: %v\n%s", rule, err, out)
		}
		t.Logf("without the rule %q: %s", rule, failed)
	})
}

// assertion returns the report of the first test that has failed by neither a crash nor a time-out, or "".
func (s Scenarios) assertion(out string) string {
	for _, report := range strings.Split("\n"+out, "\n--- FAIL: ")[1:] {
		if !Crashed(report) && (s.TimeOut == "" || !strings.Contains(report, s.TimeOut)) {
			lines := strings.SplitN(report, "\n", 3)
			return strings.Join(strings.Fields(strings.Join(lines[:min(2, len(lines))], " ")), " ")
		}
	}
	return ""
}

// Crashed reports whether the output of tests has a panic, which includes the end of their time, or a fatal error of Go's runtime.
func Crashed(out string) bool {
	return strings.Contains("\n"+out, "\npanic: ") || strings.Contains("\n"+out, "\nfatal error: ")
}

func buildUnlessShort(t *testing.T, root string, all []Mutation) *Program {
	t.Helper()
	if testing.Short() {
		for _, m := range all { // so that the gate notices a rule that has moved
			Fit(t, root, m)
		}
		t.Skip("runs tests once more for every rule")
	}
	return Build(t, root, all)
}

// forEach runs a parallel subtest for each rule.
func forEach(t *testing.T, all []Mutation, f func(t *testing.T, rule string)) {
	for _, m := range all {
		t.Run(strings.ReplaceAll(m.Rule, " ", "-"), func(t *testing.T) {
			t.Parallel()
			f(t, m.Rule)
		})
	}
}
