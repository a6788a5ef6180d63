package adoption

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// Catalog has the volumes of a store. Make it with NewCatalog.
type Catalog struct {
	volumes map[string]*Volume
	cluster map[string]*openapi.Volume // by ID; nil for a deleted volume that is kept for clones
	names   map[string]string          // the IDs of the cluster's volumes
}

// NewCatalog returns an empty catalog. known is the cluster's whole list of volumes, with the retired ones.
func NewCatalog(known *openapi.VolumeList) *Catalog {
	c := &Catalog{volumes: map[string]*Volume{}, cluster: map[string]*openapi.Volume{}, names: map[string]string{}}
	for _, id := range known.Retired {
		c.cluster[id] = nil
	}
	for i := range known.Items {
		v := &known.Items[i]
		c.cluster[v.VolumeID], c.names[v.Name] = v, v.VolumeID
	}
	return c
}

func (c *Catalog) add(v *Volume) {
	if now, known := c.cluster[v.ID]; known {
		v.Known, v.Deleted, v.pruned = true, now == nil, false
		if now != nil {
			v.Name, v.Unfinished = now.Name, now.Adopting && now.State != openapi.VolumeDeleting
		}
	}
	c.volumes[v.ID] = v
}

// holdings are the volumes in some stores.
type holdings map[format.ID]*holding

func (all holdings) of(id format.ID) *holding {
	if all[id] == nil {
		all[id] = newHolding(id)
	}
	return all[id]
}

// list adds the objects of a store, and returns the volumes that have a description there.
func (all holdings) list(ctx context.Context, store objects.Store, prefix string) (described []format.ID, err error) {
	err = store.List(ctx, prefix, func(name string, size int64) error {
		folder, _, _ := strings.Cut(name, "/")
		if n, ok := format.ParseName(name); ok {
			all.of(n.Volume).add(n, size, store)
		} else if id, ok := format.ParseID(folder); ok && name == description.Object(folder) {
			described = append(described, id)
		}
		return nil
	})
	return described, err
}

// ReadStore adds the volumes in a folder or a bucket.
func (c *Catalog) ReadStore(ctx context.Context, store objects.Store) error {
	all := holdings{}
	described, err := all.list(ctx, store, "")
	if err != nil {
		return err
	}
	for _, id := range described {
		text, err := store.Tail(ctx, description.Object(id.String()), description.MaxBytes)
		if err != nil && !errors.Is(err, objects.ErrNotExist) && !errors.Is(err, objects.ErrUnreadable) {
			return err
		}
		all.of(id).describe(text, time.Time{})
	}
	for _, h := range all {
		v := h.survey(ctx)
		if v.pulse, err = ReadPulse(ctx, store, v.ID); err != nil {
			return err
		}
		c.add(v)
	}
	c.link()
	return context.Cause(ctx)
}

// ReadDisk adds the volumes in the folder of a store disk. The error is copies.ErrNoDisk for another folder.
func (c *Catalog) ReadDisk(ctx context.Context, dir string) error {
	stored, err := copies.Browse(dir)
	if err != nil {
		return err
	}
	all := holdings{}
	for _, one := range stored {
		defer func() { _ = one.Objects.Close() }() // it was only read
		if _, lerr := all.list(ctx, one.Objects, ""); err == nil {
			err = lerr
		}
	}
	if err != nil {
		return err
	}
	for _, h := range all {
		for _, one := range stored {
			h.describe([]byte(one.Description.Text), one.Description.At)
		}
		c.add(h.survey(ctx))
	}
	c.link()
	return context.Cause(ctx)
}

// link finds the origin of each clone: the volume whose checkpoint keeps a snapshot for it.
func (c *Catalog) link() {
	for _, v := range c.volumes {
		for _, h := range v.holds {
			if clone := c.volumes[h.clone]; clone != nil {
				clone.Origin = &description.Origin{VolumeID: v.ID, SnapshotID: h.snapshotID, Volume: v.Name, Snapshot: h.snapshot}
			}
		}
	}
}

// Volumes returns the volumes by their names, and then those without one.
func (c *Catalog) Volumes() []*Volume {
	all := slices.SortedFunc(maps.Values(c.volumes), func(a, b *Volume) int {
		return cmp.Or(cmp.Compare(cmp.Or(a.Name, "~"), cmp.Or(b.Name, "~")), cmp.Compare(a.ID, b.ID))
	})
	return all
}

// Title names a volume as a user can type it.
func (v *Volume) Title() string { return cmp.Or(v.Name, v.ID) }

// isOrphan reports whether a volume needs the objects of another one, and no volume keeps a snapshot for it.
func (v *Volume) isOrphan() bool { return v.shares != "" && v.Origin == nil }

// Problem returns why a volume can't be adopted, whatever its name, or nil.
func (c *Catalog) Problem(v *Volume) error {
	for seen := map[*Volume]bool{}; !seen[v]; v = c.volumes[v.Origin.VolumeID] {
		var err error
		switch {
		case v.Known && !v.Unfinished:
			return nil
		case v.Err != nil:
			err = v.Err
		case v.isOrphan() && c.volumes[v.shares] != nil:
			err = errors.New("it is a clone, and its origin no longer keeps the snapshot for it")
		case v.isOrphan():
			err = fmt.Errorf("it is a clone, and needs the objects of volume %s, which were not found", v.shares)
		case v.Origin == nil:
			return nil
		}
		if err != nil && len(seen) > 0 {
			return fmt.Errorf("its origin %s: %w", v.Title(), err)
		}
		if err != nil {
			return err
		}
		seen[v] = true
	}
	return errors.New("its origins are clones of each other")
}
