package volume

import (
	"context"
	"errors"
	"testing"

	"github.com/gravenio/graven/volume/objects"
)

// unready is a store that does not answer the first request for a list.
type unready struct {
	objects.Store
	asked int
}

func (s *unready) List(ctx context.Context, prefix string, visit func(string, int64) error) error {
	if s.asked++; s.asked == 1 {
		return errors.New("no answer")
	}
	return s.Store.List(ctx, prefix, visit)
}

// A new volume waits for its store, as others do.
func TestCreateWaitsForStore(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	d.edit = func(o *Options) { o.Store = &unready{Store: d.store} }
	kill(d.open())
}
