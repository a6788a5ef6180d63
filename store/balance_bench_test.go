package store

import (
	"testing"

	"github.com/gravenio/graven/store/internal/planner"
)

func BenchmarkThousandDisks(b *testing.B) {
	t := placedCluster(b, 1000, 2, true)
	b.Run("space", func(b *testing.B) {
		for b.Loop() {
			t.copies.Space(2)
		}
	})
	shown := newView(0).show(t)
	b.Run("status", func(b *testing.B) {
		for b.Loop() {
			shown.WeakCopies()
			shown.CountDisks()
		}
	})
	b.Run("host loss", func(b *testing.B) {
		for b.Loop() {
			shown.HostLoss()
		}
	})
	for name, labels := range map[string]map[string]string{"new disk": {"rack": "0"}, "new disk that fits no copy": nil} {
		b.Run(name, func(b *testing.B) {
			t.addHost("new", 8<<40, labels)
			var plan balancer
			plan.plan(t, false, 0)
			for b.Loop() {
				if moves, _ := plan.plan(t, false, planner.Hour); len(moves) != len(labels) {
					b.Fatalf("moves: %v", moves)
				}
			}
		})
	}
}
