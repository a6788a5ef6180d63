package manage

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/adoption"
	"github.com/gravenio/graven/volume/objects"
)

// StoredVolume is a volume as the objects in its store describe it.
type StoredVolume struct {
	VolumeID    string    `json:"volume_id"`
	Name        string    `json:"name,omitempty"`
	State       string    `json:"state,omitempty"` // known, unknown, adopting or deleted; "" without a control plane
	SizeBytes   int64     `json:"size_bytes,omitempty"`
	StoredBytes int64     `json:"stored_bytes"`
	Snapshots   int       `json:"snapshot_count"`
	ClonedFrom  string    `json:"cloned_from,omitempty"`
	Checkpoint  time.Time `json:"checkpoint_at,omitzero"`
	Segments    int       `json:"later_segments"`
	Missing     int       `json:"missing_objects,omitempty"`
	Daemons     []string  `json:"daemons,omitempty"`
	Problem     string    `json:"problem,omitempty"`
	Guess       string    `json:"guess,omitempty"` // why it is uncertain whether the volume was deleted
}

// listPatience is how long ListStore waits for the API if it can do without.
const listPatience = 5 * time.Second

// ListStore lists the volumes in a folder, a bucket or the folder of a store disk, even without a
// control plane. For cluster://, it lists the volumes on the daemons' disks that the cluster does
// not know, and needs the rights of an admin.
func (m *Manager) ListStore(ctx context.Context, place string) (_ []StoredVolume, err error) {
	defer classify(ctx, &err)
	c, outside := m.begin(), place != apicall.ClusterStore
	asking, cancel := context.WithCancel(ctx)
	if outside {
		asking, cancel = context.WithTimeout(ctx, listPatience)
	}
	known, err := knownVolumes(asking, c)
	cancel()
	asked := err == nil
	if !asked && !outside {
		return nil, err
	}
	if !asked {
		c.Feedback.Notef("the list does not say which volumes the cluster knows: %v", err)
	}
	catalog, _, err := readCatalog(ctx, c, &known, place)
	if err != nil && !errors.Is(err, errIsDisk) {
		return nil, err
	}
	items := []StoredVolume{}
	for _, v := range catalog.Volumes() {
		if outside || !v.Known || v.Unfinished {
			items = append(items, storedVolumeOf(catalog, v, asked))
		}
	}
	return items, nil
}

// storedVolumeOf returns a volume's item. asked says that the cluster has said which volumes it knows.
func storedVolumeOf(c *adoption.Catalog, v *adoption.Volume, asked bool) StoredVolume {
	out := StoredVolume{
		VolumeID: v.ID, Name: v.Name, SizeBytes: v.Size, StoredBytes: v.Bytes, Snapshots: v.Snapshots, Checkpoint: v.Time, Segments: v.Segments, Missing: v.Missing, Daemons: v.Daemons,
		Guess: v.Guess(),
	}
	if o := v.Origin; o != nil {
		out.ClonedFrom = SnapshotName{cmp.Or(o.Volume, o.VolumeID), o.Snapshot}.String()
	}
	if err := c.Problem(v); err != nil {
		out.Problem = err.Error()
	}
	switch {
	case v.Deleted:
		out.State, out.Missing, out.Snapshots = "deleted", 0, 0
	case v.Unfinished:
		out.State = "adopting"
	case v.Known:
		out.State = "known"
	case asked:
		out.State = "unknown"
	}
	return out
}

// knownVolumes returns all volumes of the cluster, with what can be adopted.
func knownVolumes(ctx context.Context, c *gateway.Cluster) (all openapi.VolumeList, err error) {
	for params := (openapi.ListVolumesParams{Unlisted: new(true)}); ; {
		page, err := apicall.Answer[openapi.VolumeList](c.API.ListVolumesWithResponse(ctx, &params))
		if err != nil {
			return all, err
		}
		all.Items, all.Unlisted, all.Retired = append(all.Items, page.Items...), page.Unlisted, page.Retired
		if page.Continue == "" {
			return all, nil
		}
		params.Continue = &page.Continue
	}
}

// errIsDisk comes with the catalog of a store disk's folder, from which nothing can be adopted.
var errIsDisk = errors.New("the folder is a store disk")

// readCatalog returns the volumes in a place, and the store as a volume's record names it.
func readCatalog(ctx context.Context, c *gateway.Cluster, known *openapi.VolumeList, place string) (*adoption.Catalog, openapi.VolumeStore, error) {
	defer c.Feedback.TrackText(feedback.Search, "looking for volumes")()
	catalog, at := adoption.NewCatalog(known), openapi.VolumeStore{StoreID: uuid.NewString(), URL: apicall.ClusterStore}
	if place == apicall.ClusterStore {
		key, config := c.Daemons.Proof()
		return catalog, at, catalog.ReadDisks(ctx, adoption.Disks{TLS: config, Copies: func(ctx context.Context, id string) (*openapi.CopySet, error) {
			set, err := apicall.Answer[openapi.CopySet](c.API.ChangeCopiesWithResponse(apiclient.Repeatable(ctx), id,
				openapi.ChangeCopiesRequest{ClientLevel: release.ClientLevel, ClientKey: key, Unlisted: true}))
			if err != nil {
				return nil, err
			}
			return &set, nil
		}}, known.Unlisted)
	}
	where, _, err := gateway.ParseStore(place)
	if err != nil {
		return nil, at, err
	}
	store, id, err := objects.Find(ctx, where)
	if errors.Is(err, objects.ErrNoStore) {
		if where.Dir != "" {
			if err := catalog.ReadDisk(ctx, where.Dir); !errors.Is(err, copies.ErrNoDisk) {
				return catalog, at, cmp.Or(err, errIsDisk)
			}
		}
		return nil, at, fault.WithHint(err, "name the folder or the prefix that the volumes were created in, and check that it is mounted")
	}
	if err != nil {
		return nil, at, err
	}
	defer func() { _ = store.Close() }() // it was only read
	return catalog, openapi.VolumeStore{StoreID: id, URL: where.String()}, catalog.ReadStore(ctx, store)
}
