package needs

import (
	"context"
	"fmt"
	"maps"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// Listing is the method List of an [objects.Store].
type Listing func(ctx context.Context, prefix string, visit func(name string, size int64) error) error

// Of returns the listed objects of a volume, with their sizes.
func (list Listing) Of(ctx context.Context, volume format.ID) (map[format.Name]int64, error) {
	all := map[format.Name]int64{}
	err := list(ctx, volume.String()+"/", func(text string, size int64) error {
		if n, ok := format.ParseName(text); ok {
			all[n] = size
		}
		return nil
	})
	return all, err
}

// Replicated is a store that keeps each object in all complete copies of one copy set.
type Replicated interface {
	CopySets() [][]Copy
}

// StoredIn returns the objects that are as safe in a store as after a successful PUT. A listing also has the objects that
// a failed PUT has left on too few disks.
func StoredIn(ctx context.Context, store objects.Store, volume format.ID) (map[format.Name]int64, error) {
	r, ok := store.(Replicated)
	if !ok {
		return Listing(store.List).Of(ctx, volume)
	}
	all := map[format.Name]int64{}
	for _, set := range r.CopySets() {
		common, err := inAll(ctx, set, volume)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, common)
	}
	return all, nil
}

func inAll(ctx context.Context, set []Copy, volume format.ID) (common map[format.Name]int64, failed error) {
	for _, c := range set {
		names, err := c.List.Of(ctx, volume)
		if err != nil {
			failed = fmt.Errorf("the copy on %s: %w", c.Daemon, err)
			continue
		}
		if common != nil {
			maps.DeleteFunc(names, func(n format.Name, _ int64) bool { _, ok := common[n]; return !ok })
		}
		if common = names; len(common) == 0 { // no other answer can change that
			return common, nil
		}
	}
	return common, failed
}
