package move

import (
	"context"
	"fmt"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
)

// unite lets the gateway begin if no head says which of two places counts: the volume is new, or its log was lost. The place with more objects gets what only
// the other one has, and counts.
func (s *Store) unite(ctx context.Context, places []*place, isNew bool) error {
	has := make([]map[format.Name]int64, len(places))
	best := 0
	for i, p := range places {
		err := s.begin(ctx, p, nil, isNew)
		if err == nil {
			has[i], err = s.names(ctx, p)
		}
		if err != nil {
			return fmt.Errorf("the volume was being moved, and both of its stores are needed to find out which one has everything: %w", err)
		}
		if len(has[i]) > len(has[best]) {
			best = i
		}
	}
	limit := rate.NewLimiter(rate.Inf, 0)
	for i, p := range places {
		for n := range has[i] {
			if _, ok := has[best][n]; ok {
				continue
			}
			if _, err := s.copyOne(ctx, p, places[best], n, limit); err != nil {
				return fmt.Errorf("copy object %v to store %v: %w", n, places[best].ID, err)
			}
		}
	}
	s.settle(places[best])
	return nil
}
