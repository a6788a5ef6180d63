package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/adoption"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/objects"
)

// listPatience is how long `store ls` waits for the API if it can do without.
const listPatience = 5 * time.Second

func newStoreLs(a *ui.App) *cobra.Command {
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
			ctx, place := cmd.Context(), append(args, clusterStore)[0]
			api, err := a.Client()
			if err != nil {
				return err
			}
			asking, cancel := context.WithCancel(ctx)
			if place != clusterStore {
				asking, cancel = context.WithTimeout(ctx, listPatience)
			}
			known, err := knownVolumes(asking, api)
			cancel()
			asked := err == nil
			if !asked && place == clusterStore {
				return err
			}
			if !asked {
				ui.Note(a.Err, "note: the list does not say which volumes the cluster knows: %v", err)
			}
			c, _, err := readCatalog(ctx, a, api, &known, place)
			if err != nil && !errors.Is(err, errIsDisk) {
				return err
			}
			items := []storedVolume{}
			for _, v := range c.Volumes() {
				if place != clusterStore || !v.Known || v.Unfinished {
					items = append(items, storedVolumeOf(c, v, asked))
				}
			}
			return a.ShowValue(map[string]any{"items": items}, func(t *ui.Table) { storedRows(t, items) })
		},
	}
}

// knownVolumes returns all volumes of the cluster, with what can be adopted.
func knownVolumes(ctx context.Context, api *openapi.ClientWithResponses) (all openapi.VolumeList, err error) {
	for params := (openapi.ListVolumesParams{Unlisted: new(true)}); ; {
		rsp, err := ui.Checked(api.ListVolumesWithResponse(ctx, &params))
		if openapi.IsProblem(err, openapi.ProblemInvalidRequest) {
			return all, errors.New("an API server older than 0.7.0 answers, which can't adopt volumes: upgrade all API servers")
		}
		if err != nil {
			return all, err
		}
		page, err := ui.Decoded[openapi.VolumeList](rsp.Body)
		all.Items, all.Unlisted, all.Retired = append(all.Items, page.Items...), page.Unlisted, page.Retired
		if err != nil || page.Continue == "" {
			return all, err
		}
		params.Continue = &page.Continue
	}
}

// errIsDisk comes with the catalog of a store disk's folder, from which nothing can be adopted.
var errIsDisk = errors.New("the folder is a store disk")

// readCatalog returns the volumes in a place, and the store as a volume's record names it.
func readCatalog(ctx context.Context, a *ui.App, api *openapi.ClientWithResponses, known *openapi.VolumeList, place string) (*adoption.Catalog, openapi.VolumeStore, error) {
	defer a.ShowWhile(func() string { return "looking for volumes" })()
	c, at := adoption.NewCatalog(known), openapi.VolumeStore{StoreID: uuid.NewString(), URL: clusterStore}
	if place == clusterStore {
		reach, err := a.Daemons(ui.TransportFlags{Via: string(verbs.TCP)})
		if err != nil {
			return nil, at, err
		}
		key, config := reach.Proof()
		return c, at, c.ReadDisks(ctx, adoption.Disks{TLS: config, Copies: func(ctx context.Context, id string) (*openapi.CopySet, error) {
			rsp, err := ui.Checked(api.ChangeCopiesWithResponse(apiclient.Repeatable(ctx), id, openapi.ChangeCopiesRequest{ClientKey: key, Unlisted: true}))
			if err != nil {
				return nil, err
			}
			set, err := ui.Decoded[openapi.CopySet](rsp.Body)
			return &set, err
		}}, known.Unlisted)
	}
	where, _, err := parseStore(place)
	if err != nil {
		return nil, at, err
	}
	store, id, err := objects.Find(ctx, where)
	if errors.Is(err, objects.ErrNoStore) {
		if where.Dir != "" {
			if err := c.ReadDisk(ctx, where.Dir); !errors.Is(err, copies.ErrNoDisk) {
				return c, at, cmp.Or(err, errIsDisk)
			}
		}
		return nil, at, ui.WithHint(err, "name the folder or the prefix that the volumes were created in, and check that it is mounted")
	}
	if err != nil {
		return nil, at, err
	}
	defer func() { _ = store.Close() }() // it was only read
	return c, openapi.VolumeStore{StoreID: id, URL: where.String()}, c.ReadStore(ctx, store)
}

// storedVolume is an item in the output of `store ls`.
type storedVolume struct {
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

// storedVolumeOf returns a volume's item. asked says that the cluster has said which volumes it knows.
func storedVolumeOf(c *adoption.Catalog, v *adoption.Volume, asked bool) storedVolume {
	out := storedVolume{
		VolumeID: v.ID, Name: v.Name, SizeBytes: v.Size, StoredBytes: v.Bytes, Snapshots: v.Snapshots, Checkpoint: v.Time, Segments: v.Segments, Missing: v.Missing, Daemons: v.Daemons,
	}
	if o := v.Origin; o != nil {
		out.ClonedFrom = snapshotName{cmp.Or(o.Volume, o.VolumeID), o.Snapshot}.String()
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

func storedRows(t *ui.Table, items []storedVolume) {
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
