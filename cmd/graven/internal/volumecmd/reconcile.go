package volumecmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

func newReconcile(a *ui.App) *cobra.Command {
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "reconcile [NAME...]",
		Short: "Compare volumes with their stores after a restore of etcd",
		Long: `Compare volumes with their logs and stores after a restore of etcd.
Without a name, compare all volumes that need it. Run the command on a host that
reaches the volumes' stores. Guests keep running.

Sizes and lists of snapshots are brought up to date. Each other difference, such
as a new name or an unknown clone, is listed with the command that settles it.
The exit status is 1 while a difference is left.`,
		Example: `  graven volume reconcile`,
		Args:    cobra.ArbitraryArgs,
	}
	transport.Register(cmd.Flags(), verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		ctx := cmd.Context()
		m, err := a.Volumes(transport)
		if err == nil && len(names) == 0 {
			names, err = outdatedVolumes(ctx, a)
		}
		if err != nil {
			return err
		}
		items := []reconciled{}
		for _, name := range names {
			if items = append(items, reconcileOne(ctx, m, name)); ctx.Err() != nil {
				return context.Cause(ctx)
			}
		}
		return showReconciled(a, items)
	}
	return cmd
}

// reconciled is the result for one volume.
type reconciled struct {
	Volume      string               `json:"volume"`
	Differences []openapi.Difference `json:"differences,omitempty"`
	Error       string               `json:"error,omitempty"`
}

func reconcileOne(ctx context.Context, m *manage.Manager, name string) reconciled {
	r, err := m.Reconcile(ctx, name)
	if err == nil {
		return reconciled{Volume: r.Volume, Differences: r.Record.Differences}
	}
	out := reconciled{Volume: name, Error: err.Error()}
	if hint := fault.Hint(err, func(error) string { return "" }); hint != "" {
		out.Error += "; " + hint
	}
	return out
}

func showReconciled(a *ui.App, items []reconciled) error {
	left := uint64(0)
	for _, r := range items {
		if r.Error != "" || len(r.Differences) > 0 {
			left++
		}
	}
	err := a.ShowValue(map[string]any{"items": items}, func(t *ui.Table) {
		t.Row("VOLUME", "RESULT")
		for _, r := range items {
			if len(r.Differences) == 0 {
				t.Row(r.Volume, cmp.Or(r.Error, "up to date"))
			}
			for _, d := range r.Differences {
				t.Row(r.Volume, d.Detail)
			}
		}
	})
	if err == nil && left > 0 {
		return fmt.Errorf("the records of %s are not up to date", words.Count(left, "volume"))
	}
	return err
}

// outdatedVolumes returns the names of the volumes whose records are, or may be, out of date.
func outdatedVolumes(ctx context.Context, a *ui.App) (names []string, _ error) {
	api, err := a.Client()
	if err != nil {
		return nil, err
	}
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Limit: limit, Continue: from})
	})
	if err != nil {
		return nil, err
	}
	list, err := apicall.Decoded[openapi.VolumeList](body)
	for i := range list.Items {
		if isOutdated(&list.Items[i]) {
			names = append(names, list.Items[i].Name)
		}
	}
	return names, err
}

func isOutdated(v *openapi.Volume) bool { return v.Unreconciled || len(v.Differences) > 0 }

// noteOutdated says that what is shown about some volumes may be wrong.
func noteOutdated(a *ui.App, volumes ...openapi.Volume) {
	n := uint64(0)
	for i := range volumes {
		if isOutdated(&volumes[i]) {
			n++
		}
	}
	if n > 0 {
		ui.Note(a.Err, "note: etcd was restored, and the records of %s may be out of date: run `graven volume reconcile`", words.Count(n, "volume"))
	}
}
