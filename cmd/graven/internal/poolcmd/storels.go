package poolcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/adoption"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// listPatience is how long `store ls` waits for the API if it can do without.
const listPatience = 5 * time.Second

// Catalogs finds the volumes that `store ls` lists.
type Catalogs struct {
	// Known returns the cluster's volumes, with the unlisted copies on the daemons' disks.
	Known func(ctx context.Context, api *openapi.ClientWithResponses) (openapi.VolumeList, error)

	// Read returns the volumes in a store, or in the folder of a store disk.
	Read func(ctx context.Context, api *openapi.ClientWithResponses, known *openapi.VolumeList, place string) (*adoption.Catalog, error)
}

func newStoreLs(a *ui.App, catalogs Catalogs) *cobra.Command {
	return &cobra.Command{
		Use:   "ls [PLACE]",
		Short: "List the volumes in a store, even without etcd",
		Long: `List the volumes that a store has, as their objects describe them.
` + "`graven volume adopt`" + ` takes those that the cluster does not know.

Without PLACE, the command lists the volumes on the daemons' disks that the
cluster does not know. That needs the rights of an admin.

PLACE is a folder, an S3 URL, or the folder of one store disk on this host. The
command then lists all volumes there, and works without a cluster.`,
		Example: `  graven store ls
  graven store ls s3://volumes
  graven store ls /var/lib/graven/store  # on a host whose agent does not start`,
		Args: ui.Exactly("[PLACE]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, place := cmd.Context(), append(args, store.ClusterStore)[0]
			api, err := a.Client()
			if err != nil {
				return err
			}
			asking, cancel := context.WithCancel(ctx)
			if place != store.ClusterStore {
				asking, cancel = context.WithTimeout(ctx, listPatience)
			}
			known, err := catalogs.Known(asking, api)
			cancel()
			asked := err == nil
			if !asked && place == store.ClusterStore {
				return err
			}
			if !asked {
				ui.Note(a.Err, "note: the list does not say which volumes the cluster knows: %v", err)
			}
			c, err := catalogs.Read(ctx, api, &known, place)
			if err != nil {
				return err
			}
			items := []StoredVolume{}
			for _, v := range c.Volumes() {
				if place != store.ClusterStore || !v.Known || v.Unfinished {
					items = append(items, storedVolumeOf(c, v, asked))
				}
			}
			return a.ShowValue(map[string]any{"items": items}, func(t *ui.Table) { storedRows(t, items) })
		},
	}
}

// StoredVolume is an item in the output of `store ls`.
type StoredVolume struct {
	VolumeID    string    `json:"volume_id"`
	Name        string    `json:"name,omitempty"`
	State       string    `json:"state,omitempty"`
	SizeBytes   int64     `json:"size_bytes,omitempty"`
	StoredBytes int64     `json:"stored_bytes"`
	Snapshots   int       `json:"snapshot_count"`
	ClonedFrom  string    `json:"cloned_from,omitempty"`
	Checkpoint  time.Time `json:"checkpoint_at,omitzero"`
	Segments    int       `json:"later_segments"`
	Missing     int       `json:"missing_objects,omitempty"`
	Daemons     []string  `json:"daemons,omitempty"`
	Problem     string    `json:"problem,omitempty"`
}

// storedVolumeOf returns a volume's item. asked is set if the API has listed the cluster's volumes.
func storedVolumeOf(c *adoption.Catalog, v *adoption.Volume, asked bool) StoredVolume {
	out := StoredVolume{
		VolumeID: v.ID, Name: v.Name, SizeBytes: v.Size, StoredBytes: v.Bytes, Snapshots: v.Snapshots, Checkpoint: v.Time, Segments: v.Segments, Missing: v.Missing, Daemons: v.Daemons,
	}
	if o := v.Origin; o != nil {
		out.ClonedFrom = cmp.Or(o.Volume, o.VolumeID) + "@" + o.Snapshot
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

func storedRows(t *ui.Table, items []StoredVolume) {
	t.Row("VOLUME ID", "NAME", "STATE", "SIZE", "STORED", "SNAPSHOTS", "CLONED FROM", "COPIES ON", "PROBLEM")
	for i := range items {
		v := &items[i]
		size, problem := "", v.Problem
		if v.SizeBytes > 0 {
			size = ui.HumanSize(v.SizeBytes)
		}
		if problem == "" && v.Missing > 0 {
			problem = fmt.Sprintf("%s missing", ui.Count(uint64(v.Missing), "object"))
		}
		t.Row(v.VolumeID, v.Name, v.State, size, ui.HumanSize(v.StoredBytes), v.Snapshots, v.ClonedFrom, strings.Join(v.Daemons, ","), problem)
	}
}
