package volumecmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func newSnapshotLs(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:   "ls [VOLUME]",
		Short: "List the snapshots of a volume, or of all volumes",
		Long: `List the snapshots of a volume, or of all volumes, the oldest first. FREES is
the space that only this snapshot holds, and that its deletion would free. Space
that two snapshots share is freed when both are deleted. Objects that a clone
needs stay whole, so FREES is a lower bound for a snapshot that precedes a
snapshot with clones.`,
		Example: `  graven volume snapshot ls
  graven volume snapshot ls v1`,
		Args: ui.Exactly("[VOLUME]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := a.Client()
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return listAllSnapshots(cmd.Context(), a, api)
			}
			if n, err := manage.ParseSnapshotName(args[0]); err == nil {
				return fault.Invalidf("%q is a snapshot: name only its volume, %s", args[0], n.Volume)
			}
			v, err := apicall.FindVolume(cmd.Context(), api, args[0])
			if err != nil {
				return err
			}
			noteOutdated(a, v)
			list, answer, err := snapshotsOf(cmd.Context(), api, &v)
			if err != nil {
				return err
			}
			return a.Show(answer, func(t *ui.Table) { snapshotRows(t, list) })
		},
	}
}

// listedSnapshot is a snapshot with the name of its volume.
type listedSnapshot struct {
	Volume string `json:"volume"`
	openapi.Snapshot
}

func snapshotsOf(
	ctx context.Context, api *openapi.ClientWithResponses, v *openapi.Volume,
) (all []listedSnapshot, answer []byte, _ error) {
	rsp, err := apicall.Checked(api.ListSnapshotsWithResponse(ctx, v.VolumeID))
	if err != nil {
		return nil, nil, err
	}
	list, err := apicall.Decoded[openapi.SnapshotList](rsp.Body)
	for _, s := range list.Items {
		all = append(all, listedSnapshot{v.Name, s})
	}
	return all, rsp.Body, err
}

func listAllSnapshots(ctx context.Context, a *ui.App, api *openapi.ClientWithResponses) error {
	volumes, err := ui.AllItems[openapi.VolumeList](func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Continue: from, Limit: limit})
	})
	if err != nil {
		return err
	}
	noteOutdated(a, volumes.Items...)
	all := []listedSnapshot{}
	for i := range volumes.Items {
		if v := &volumes.Items[i]; v.SnapshotCount > 0 {
			list, _, err := snapshotsOf(ctx, api, v)
			if err != nil && !openapi.IsProblem(err, openapi.ProblemNotFound) { // deleted meanwhile
				return err
			}
			all = append(all, list...)
		}
	}
	return a.ShowValue(map[string]any{"items": all}, func(t *ui.Table) { snapshotRows(t, all) })
}

func snapshotRows(t *ui.Table, all []listedSnapshot) {
	t.Row("SNAPSHOT", "CREATED", "SIZE", "FREES", "FROZEN")
	for _, s := range all {
		name := manage.SnapshotName{Volume: s.Volume, Snapshot: s.Name}
		frozen := map[bool]string{true: "yes", false: "no"}[s.Frozen]
		t.Row(name, t.Stamp(s.CreatedAt), words.Size(s.SizeBytes), words.Size(s.AloneBytes), frozen)
	}
}
