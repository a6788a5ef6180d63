package volumecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/damagetext"
	"github.com/gravenio/graven/internal/volumes/volumeorder"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway/control"
)

func newLs(a *ui.App) *cobra.Command {
	var by order
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List the volumes",
		Example: `  graven volume ls
  graven volume ls --sort used
  graven volume ls --no-backup`,
		Args: ui.Exactly(),
	}
	by.register(cmd.Flags(), openapi.OrderName)
	noBackup := cmd.Flags().Bool("no-backup", false, "list only the volumes that have no backup")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := by.check(); err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		list, err := listVolumes(cmd.Context(), api, by, openapi.ListVolumesParams{})
		if err != nil {
			return err
		}
		if *noBackup {
			list.keep(func(v *openapi.Volume) bool { return newestBackup(v).IsZero() })
		}
		noteOutdated(a, list.volumes...)
		return a.ShowValue(list, func(t *ui.Table) { volumeRows(t, list.volumes, list.at, by.column) })
	}
	return cmd
}

// volumeList is a list as the server has sent it, and decoded.
type volumeList struct {
	Items []json.RawMessage `json:"items"`
	// The plugin for Proxmox VE calculates its capacity from the servers' defaults.
	DefaultStore  string `json:"default_store,omitempty"`
	DefaultCopies int32  `json:"default_copies,omitempty"`

	volumes []openapi.Volume
	at      time.Time // by the server's clock
}

// listVolumes fetches all volumes by name and then sorts them, because pages in another order could miss some.
func listVolumes(
	ctx context.Context, api *openapi.ClientWithResponses, by order, p openapi.ListVolumesParams,
) (list volumeList, _ error) {
	if by.column == openapi.OrderHealth { // only a sorted list has the severities
		p.Sort = new(openapi.OrderName)
	}
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		p.Continue, p.Limit = from, limit
		rsp, err := api.ListVolumesWithResponse(ctx, &p)
		if err == nil {
			page := cmp.Or(rsp.JSON200, &openapi.VolumeList{})
			list.DefaultStore, list.DefaultCopies = page.DefaultStore, page.DefaultCopies
			list.at = ui.ServerTime(rsp.HTTPResponse)
		}
		return rsp, err
	})
	if err == nil {
		err = list.decode(body, by)
	}
	return list, err
}

func (l *volumeList) decode(body []byte, by order) error {
	decoded, err := apicall.Decoded[openapi.VolumeList](body)
	if err := cmp.Or(err, json.Unmarshal(body, l)); err != nil {
		return err
	}
	l.volumes = decoded.Items
	sent := make(map[string]json.RawMessage, len(l.Items))
	for i := range l.volumes {
		sent[l.volumes[i].Name] = l.Items[i]
	}
	compare := volumeorder.By(by.column, by.reverse)
	slices.SortFunc(l.volumes, func(a, b openapi.Volume) int {
		return compare(volumeorder.RowOf(&a), volumeorder.RowOf(&b))
	})
	for i := range l.volumes {
		l.Items[i] = sent[l.volumes[i].Name]
	}
	return nil
}

func (l *volumeList) keep(wanted func(*openapi.Volume) bool) {
	n := 0
	for i := range l.volumes {
		if wanted(&l.volumes[i]) {
			l.volumes[n], l.Items[n], n = l.volumes[i], l.Items[i], n+1
		}
	}
	l.volumes, l.Items = l.volumes[:n], l.Items[:n]
}

// newestBackup returns zero for a volume without a backup. A target whose backups are all damaged does not count.
func newestBackup(v *openapi.Volume) (newest time.Time) {
	for _, b := range cmp.Or(v.Protection, &openapi.Protection{}).Backups {
		if b.TakenAt != nil && b.TakenAt.After(newest) && !damagetext.SparesNoBackup(b.Damage) {
			newest = *b.TakenAt
		}
	}
	return newest
}

// protectionCells returns a volume's policies, the age of its newest backup, and its master key.
func protectionCells(v *openapi.Volume, now time.Time) (policies, backup, key string) {
	if backup = "none"; !newestBackup(v).IsZero() {
		backup = ageText(now.Sub(newestBackup(v)))
	}
	policies = strings.Join(cmp.Or(v.Protection, &openapi.Protection{}).Policies, ",")
	return policies, backup, cmp.Or(v.Encryption, &openapi.WrappedKeys{}).MasterKey
}

// volumeRows adds the column by which the volumes are sorted, unless the table has it anyway.
func volumeRows(t *ui.Table, volumes []openapi.Volume, now time.Time, by openapi.VolumeOrder) {
	usual := []openapi.VolumeOrder{openapi.OrderName, openapi.OrderHost, openapi.OrderSize, openapi.OrderUsed}
	row := func(sorted any, cells ...any) {
		if !slices.Contains(usual, by) {
			cells = slices.Insert(cells, 1, sorted)
		}
		t.Row(cells...)
	}
	row(strings.ToUpper(string(by)), "VOLUME", "STATE", "SIZE", "USED", "NOT STORED", "LOG", "GATEWAY",
		"STORE", "FIGURES", "POLICY", "BACKUP", "MASTER KEY", "GUEST")
	for i := range volumes {
		v := &volumes[i]
		used, unstored, gateway := "", "", ""
		if v.Report != nil {
			used, unstored = words.Size(v.Report.UsedBytes), words.Size(v.Report.UnstoredBytes)
		}
		switch {
		case v.Log.Writer != nil:
			gateway = apicall.WriterName(v.Log.Writer) + writesText(v)
		case v.UnfinishedImport != nil:
			gateway = "none: unfinished import"
		case v.LostGateway != nil:
			gateway = "lost on " + v.LostGateway.Host
		case len(v.Hosts) > 0:
			gateway = "none on " + v.Hosts[0].Host
		}
		state := string(v.State)
		if v.Protection != nil && v.Protection.Standby && v.State == openapi.VolumeIdle {
			state = "standby"
		}
		policies, backup, key := protectionCells(v, now)
		row(cell(v, by), v.Name, state, words.Size(v.SizeBytes), used, unstored, v.Log.State, gateway,
			placesText(v), figuresText(v, now), policies, backup, key, v.Spec.Together)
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
	age := now.Sub(v.Report.At)
	if v.State == openapi.VolumeServed && age > control.NumbersEvery {
		return fmt.Sprintf("up to %.0f s old", control.NumbersEvery.Seconds())
	}
	return ageText(age)
}

func ageText(age time.Duration) string {
	switch age = max(0, age); {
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
