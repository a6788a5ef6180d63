package logcmd

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// NewPlace returns the command `graven place`.
func NewPlace(a *ui.App) *cobra.Command {
	var r ui.PlacementFlags
	replicas := int32(3)
	bytes := ui.Size(256 << 20)
	cmd := &cobra.Command{
		Use:   "place",
		Short: "Show where a log would be placed, without creating it",
		Example: `  graven place --replicas 3 --capacity 256MiB
  graven place --capacity 1GiB --failure-domain zone --label rack=r1`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	f.Int32Var(&replicas, "replicas", replicas, "number of replicas, 1 to 7")
	f.Var(&bytes, "capacity", "capacity of the log")
	r.Register(f)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := r.Check(); err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		if err := a.CheckExcluded(cmd.Context(), r.Exclude); err != nil {
			return err
		}
		labels, _ := labels.Parse(r.Labels) // they were checked
		rsp, err := apicall.Checked(api.GetPlacementWithResponse(cmd.Context(), &openapi.GetPlacementParams{
			Replicas:      replicas,
			ReplicaSize:   int64(bytes),
			FailureDomain: ui.Optional(openapi.FailureDomain(r.Domain)),
			Transport:     ui.Optional(openapi.Transport(r.Transport)),
			Media:         ui.Optional(openapi.Media(r.Media)),
			Label:         ui.LabelSelectors(labels),
			Exclude:       r.Exclude,
		}))
		if err != nil {
			return r.Explain(err)
		}
		p, err := apicall.Decoded[openapi.Placement](rsp.Body)
		if err != nil {
			return err
		}
		return a.Show(rsp.Body, func(t *ui.Table) {
			t.Row("DAEMON", "MEDIA", "FREE", "LABELS")
			for _, d := range p.Daemons {
				t.Row(d.DaemonID, d.Media, words.Size(d.FreeBytes), ui.LabelText(d.Labels))
			}
		})
	}
	return cmd
}
