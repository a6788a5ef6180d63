package hostpod

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// peersOf reads a word for each node from n1 on: its holding, - for no report, or else its authority.
func peersOf(text string) (all peers) {
	for i, word := range strings.Fields(text) {
		p := peer{node: fmt.Sprint("n", i+1)}
		switch h := holding(word); h {
		case "-":
		case nothing, claim, data:
			p.Holds = h
		default:
			p.Holds, p.Authority = cluster, word
		}
		all = append(all, p)
	}
	return all
}

func TestWhoMayFound(t *testing.T) {
	for _, c := range [][3]string{
		{"nothing nothing nothing", "n1", "<nil>"},
		{"claim nothing nothing", "n1", "<nil>"},
		{"nothing nothing nothing", "n2", "another node"},
		{"claim claim nothing", "n1", "another node"},
		{"nothing nothing", "n1", "needs 3 nodes"},
		{"nothing nothing nothing -", "n1", "whether there is data on n4"},
		{"nothing nothing data", "n1", "former one on n3"},
		{"data nothing nothing", "n1", "former one on n1"},
		{"nothing nothing A", "n1", "the cluster of n3"},
	} {
		if got := fmt.Sprint(peersOf(c[0]).checkMayFound(c[1])); !strings.Contains(got, c[2]) {
			t.Errorf("%s among %s: %s; want %s", c[1], c[0], got, c[2])
		}
	}
}

func TestLeadingCluster(t *testing.T) {
	for text, want := range map[string]string{
		"A nothing nothing": "A", "A A -": "A", "A A B": "A", "A B nothing": "", "A - nothing": "", "A A B -": "",
		"nothing data claim": "",
	} {
		if got := peersOf(text).leading(); got != want {
			t.Errorf("%s: %q leads, want %q", text, got, want)
		}
	}
}

// Pods take the steps of Pod.found in any order, while nodes with earlier names get the label.
func TestOneFounder(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		all, steps, founders := peersOf("- - - - - -"), make([]int, 6), 0
		for first, turn := 3, 0; turn < 400; turn++ {
			if random.IntN(12) == 0 {
				first = max(first-1, 0)
			}
			i := first + random.IntN(len(all)-first)
			switch p := &all[i]; steps[i] {
			case 0:
				p.Holds = nothing
			case 1, 3:
				if all[first:].checkMayFound(p.node) != nil {
					steps[i] = -1
				}
			case 2:
				p.Holds = claim
			case 4:
				founders++
			}
			steps[i]++
		}
		if founders != 1 {
			t.Fatalf("seed %d: %d pods have founded a cluster", seed, founders)
		}
	}
}
