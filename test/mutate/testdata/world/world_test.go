package world

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

func TestSim(t *testing.T) {
	for seed := range mutate.Seeds(1, 3) {
		if broken := Play(seed); broken != "" {
			t.Fatalf("seed %d: violated: %s", seed, broken)
		}
	}
}

func notice(t *testing.T, weak string) {
	m := mutate.Mutation{Rule: "rule", Patches: []mutate.Patch{{File: "world.go", Old: `return "" // the rule`, New: weak + "\nreturn \"\""}}}
	mutate.Worlds{Test: "TestSim", Most: 6}.Notice(t, ".", []mutate.Mutation{m})
}

func TestBrokenBehindACrash(t *testing.T) {
	notice(t, `if seed == 2 { panic("crash") }; if seed == 4 { return "a write is lost" }`)
}

func TestOnlyCrashes(t *testing.T) { notice(t, `if seed == 2 { panic("crash") }`) }

func TestFaultOfTheTrueCode(t *testing.T) {
	m := mutate.Mutation{Rule: "rule", Patches: []mutate.Patch{{File: "world.go", Old: "// the rule", New: "// harmless"}}}
	mutate.Worlds{Test: "TestSim", Most: 10}.Notice(t, ".", []mutate.Mutation{m})
}
