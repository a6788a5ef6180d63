package adoption

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
)

// Disks reaches the copies on the daemons' disks.
type Disks struct {
	// Copies returns the copies of a volume, also of one that the cluster does not know, with a grant to read them.
	Copies func(ctx context.Context, volumeID string) (*openapi.CopySet, error)
	TLS    copies.Secure
}

// ReadDisks adds the volumes with these IDs, which the cluster does not know, and those whose adoption is not finished. If one is a clone of neither, the cluster's
// other volumes are added, too: one of them may be its origin.
func (c *Catalog) ReadDisks(ctx context.Context, d Disks, unlisted []string) error {
	ids, others := slices.Clone(unlisted), []string(nil)
	for _, id := range slices.Sorted(maps.Keys(c.cluster)) {
		switch v := c.cluster[id]; {
		case v != nil && len(v.Copies) == 0:
		case v != nil && v.Adopting:
			ids = append(ids, id)
		default:
			others = append(others, id)
		}
	}
	for _, ids := range [][]string{ids, others} {
		for _, id := range ids {
			set, err := d.Copies(ctx, id)
			if openapi.IsProblem(err, openapi.ProblemNotFound) { // it was removed meanwhile, or is in another store
				continue
			}
			if err != nil {
				return fmt.Errorf("find the copies of volume %s: %w", id, err)
			}
			c.add(d.survey(ctx, id, set))
		}
		c.link()
		if !slices.ContainsFunc(c.Volumes(), func(v *Volume) bool { return v.Origin == nil && (v.shares != "" || v.about.Origin != nil) }) {
			break
		}
	}
	return context.Cause(ctx)
}

// survey reads all copies of a volume. Each has to answer, since each may have the newest objects.
func (d Disks) survey(ctx context.Context, text string, set *openapi.CopySet) *Volume {
	id, _ := format.ParseID(text)
	all := holdings{}
	var daemons []string
	var failed error
	found, grants := slices.Clone(set.Copies), map[string]string{partid.First: set.Grant}
	for _, p := range set.Parts {
		if p.VolumeID == text && !p.Pending {
			found, grants[p.PartID] = append(found, p.Copies...), p.Grant
		}
	}
	for i := range found {
		at := &found[i]
		if !slices.Contains(daemons, at.DaemonID) {
			daemons = append(daemons, at.DaemonID)
		}
		client := copies.NewClient(copies.ClientOptions{Disk: at.DiskID, Copy: at.CopyID, Address: at.Address, Grant: grants[partid.Of(at.CopyID)], TLS: d.TLS})
		defer func() { _ = client.Close() }() // it was only read
		if at.State != openapi.CopyOK && at.State != openapi.CopyDraining {
			failed = fmt.Errorf("its copy on %s is %s: start that agent with its disk, or give it up with "+
				"`graven cluster remove`, or in a deployment by hand with `graven daemon rm`", at.DaemonID, at.State)
			continue
		}
		if _, err := all.list(ctx, client, text+"/"); err != nil {
			failed = fmt.Errorf("its copy on %s can't be read: %w", at.DaemonID, err)
		} else if about, err := client.Description(ctx); err == nil { // a copy may have none
			all.of(id).describe([]byte(about.Text), about.At)
		}
	}
	v := all.of(id).survey(ctx)
	if v.Daemons = daemons; failed != nil {
		v.Err = failed
	}
	return v
}
