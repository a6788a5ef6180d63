package volumecmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/control"
)

func newLs(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:     "ls",
		Short:   "List the volumes",
		Example: `  graven volume ls`,
		Args:    ui.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := a.Client()
			if err != nil {
				return err
			}
			var now time.Time
			body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
				rsp, err := api.ListVolumesWithResponse(cmd.Context(), &openapi.ListVolumesParams{Limit: limit, Continue: from})
				if err == nil {
					now = ui.ServerTime(rsp.HTTPResponse)
				}
				return rsp, err
			})
			if err != nil {
				return err
			}
			list, err := apicall.Decoded[openapi.VolumeList](body)
			if err != nil {
				return err
			}
			noteOutdated(a, list.Items...)
			return a.Show(body, func(t *ui.Table) { volumeRows(t, list.Items, now) })
		},
	}
}

func volumeRows(t *ui.Table, volumes []openapi.Volume, now time.Time) {
	t.Row("VOLUME", "STATE", "SIZE", "USED", "NOT STORED", "LOG", "GATEWAY", "STORE", "FIGURES")
	for i := range volumes {
		v := &volumes[i]
		used, unstored, gateway := "", "", ""
		if v.Report != nil {
			used, unstored = words.Size(v.Report.UsedBytes), words.Size(v.Report.UnstoredBytes)
		}
		switch {
		case v.Log.Writer != nil:
			gateway = words.Writer(v.Log.Writer) + writesText(v)
		case v.UnfinishedImport != nil:
			gateway = "none: unfinished import"
		case v.LostGateway != nil:
			gateway = "lost on " + v.LostGateway.Host
		case len(v.Hosts) > 0:
			gateway = "none on " + v.Hosts[0].Host
		}
		t.Row(v.Name, v.State, words.Size(v.SizeBytes), used, unstored, v.Log.State, gateway, placesText(v), figuresText(v, now))
	}
}

// writesText is for the end of a gateway's description, if writes wait or fail.
func writesText(v *openapi.Volume) string {
	switch r := v.Report; {
	case r == nil || v.State != openapi.VolumeServed:
	case r.WritesFail:
		return ", writes fail"
	case r.WaitsFor != "":
		return ", writes wait"
	}
	return ""
}

// figuresText says how old the figures of a volume's report are. A gateway reports each change within control.NumbersEvery.
func figuresText(v *openapi.Volume, now time.Time) string {
	if v.Report == nil {
		return ""
	}
	switch age := max(0, now.Sub(v.Report.At)); {
	case v.State == openapi.VolumeServed && age > control.NumbersEvery:
		return fmt.Sprintf("up to %.0f s old", control.NumbersEvery.Seconds())
	case age < 2*time.Minute:
		return fmt.Sprintf("%.0f s old", age.Seconds())
	case age < 2*time.Hour:
		return fmt.Sprintf("%.0f min old", age.Minutes())
	case age < 48*time.Hour:
		return fmt.Sprintf("%.0f h old", age.Hours())
	default:
		return fmt.Sprintf("%.0f days old", age.Hours()/24)
	}
}

func storeURLs(v *openapi.Volume) string {
	text := ""
	for i, st := range v.Stores {
		if i > 0 {
			text += ", moving to "
		}
		text += st.URL
	}
	return text
}

// placesText says briefly where a volume's objects are.
func placesText(v *openapi.Volume) string {
	if !apicall.InCluster(v) || len(v.Copies) == 0 {
		return storeURLs(v)
	}
	if len(v.Parts) > 0 {
		return partsText(v) + originsText(v)
	}
	return "disks of " + holdersText(v.Copies, v.Log.Epoch > 0) + originsText(v)
}

// holdersText lists the daemons with these copies. opened says that a gateway has opened their volume.
func holdersText(copies []openapi.VolumeCopy, opened bool) string {
	parts := make([]string, len(copies))
	for i := range copies {
		c := &copies[i]
		parts[i] = apicall.DiskName(c.DaemonID, c.DiskNumber)
		switch {
		case c.State != openapi.CopyOK:
			parts[i] += "(" + string(c.State) + ")"
		case !c.Complete && opened, c.Missing > 0:
			parts[i] += "(incomplete)"
		case c.Misplaced != "":
			parts[i] += "(misplaced)"
		}
	}
	return strings.Join(parts, ",")
}
