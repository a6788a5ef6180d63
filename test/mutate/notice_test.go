package mutate

import (
	"os/exec"
	"strings"
	"testing"
)

// Only a broken promise counts, and only if the true code keeps its promises in the same worlds.
func TestWorlds(t *testing.T) {
	if testing.Short() {
		t.Skip("builds tests four times")
	}
	t.Setenv("GRAVEN_SEED", "1")
	t.Chdir("testdata/world")
	out, _ := exec.Command(BuildWith(t, nil), "-test.v").CombinedOutput()
	for _, want := range []string{
		"--- PASS: TestBrokenBehindACrash ", "in world 4 of 6: ",
		"--- FAIL: TestOnlyCrashes/without/rule ", "no promise was broken in 6 worlds, of which 1 crashed",
		"--- FAIL: TestFaultOfTheTrueCode/control ", "with all rules, at seed 7 of 1 to 7",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
}

func TestOnlyAssertionsCount(t *testing.T) {
	t.Parallel()
	const (
		waited = "--- FAIL: TestA (60.00s)\n    a_test.go:1: the copy: not in time\n"
		wrong  = "--- FAIL: TestB (0.01s)\n    b_test.go:2: a block is lost\n"
	)
	for out, want := range map[string]string{
		"PASS\n":       "",
		waited:         "",
		waited + wrong: "TestB (0.01s) b_test.go:2: a block is lost",
		"--- FAIL: TestC (0.00s)\npanic: runtime error: index out of range [recovered]\n": "",
		"panic: test timed out after 10m0s\n":                                             "",
	} {
		if got := (Scenarios{TimeOut: "not in time"}).assertion(out); got != want {
			t.Errorf("%q counts as %q, want %q", out, got, want)
		}
	}
}
