package clustercmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// diskUsage is the output of `graven df`.
type diskUsage struct {
	openapi.Space
	Disks []usedDisk `json:"disks"`
}

type usedDisk struct {
	DaemonID string `json:"daemon_id"`
	Host     string `json:"host"`
	State    string `json:"state"`
	*openapi.DaemonStore
}

// NewDF returns the command `graven df`.
func NewDF(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:   "df",
		Short: "Show the space on the cluster's own disks",
		Long: `Show how full each store disk is, how much more data volumes can store, whether
the other hosts could take the copies of any one host, and how much remains to
be rebuilt or balanced.`,
		Example: "  graven df",
		Args:    ui.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := a.Client()
			if err != nil {
				return err
			}
			u, err := fetchDiskUsage(cmd.Context(), api)
			if err != nil {
				return err
			}
			return a.ShowValue(u, u.rows)
		},
	}
}

func fetchDiskUsage(ctx context.Context, api *openapi.ClientWithResponses) (*diskUsage, error) {
	space, err := apicall.Answer[openapi.Space](api.GetSpaceWithResponse(ctx))
	if err != nil {
		return nil, err
	}
	u := &diskUsage{Disks: []usedDisk{}, Space: space}
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Limit: limit, Continue: from})
	})
	if err != nil {
		return nil, err
	}
	list, err := apicall.Decoded[openapi.DaemonList](body)
	for _, d := range list.Items {
		for _, one := range apicall.DisksOf(&d) {
			disk := usedDisk{d.DaemonID, d.Labels["host"], string(d.State), &one}
			switch {
			case d.State == openapi.DaemonDown:
			case one.Error != "":
				disk.State = "failed"
			case one.Draining:
				disk.State = "draining"
			}
			u.Disks = append(u.Disks, disk)
		}
	}
	return u, err
}

func (u *diskUsage) rows(t *ui.Table) {
	if len(u.Disks) == 0 {
		t.Row("No agent has a store disk: start agents with --store-dir.")
		return
	}
	t.Row("DISK", "HOST", "STATE", "WEIGHT", "COPIES", "SIZE", "USED", "FREE", "FILL")
	for _, d := range u.Disks {
		weight := 1.0
		if d.Weight != nil {
			weight = *d.Weight
		}
		t.Row(apicall.DiskName(d.DaemonID, d.Number), d.Host, d.State, fmt.Sprint(weight), d.CopyCount, words.Size(d.SizeBytes), words.Size(d.UsedBytes), words.Size(d.FreeBytes), fillBar(d.UsedBytes, d.FreeBytes))
	}
	t.Row()
	t.Row("raw", fmt.Sprintf("%s used, %s free, of %s", words.Size(u.UsedBytes), words.Size(u.FreeBytes), words.Size(u.SizeBytes)))
	t.Row("usable", fmt.Sprintf("%s stored, %s free with %d copies", words.Size(u.StoredBytes), words.Size(u.UsableBytes), u.Copies))
	if u.SavedBytes > 0 {
		t.Row("compression", words.Compression(u.StoredBytes, u.SavedBytes))
	}
	promised := words.Size(u.PromisedBytes)
	if all := u.StoredBytes + u.UsableBytes; all > 0 {
		promised += fmt.Sprintf(", %.0f%% of the usable space", 100*float64(u.PromisedBytes)/float64(all))
	}
	t.Row("promised", promised)
	t.Row("host loss", hostLossText(&u.HostLoss))
	t.Row("rebuild", backlogText(&u.Rebuild))
	t.Row("balance", backlogText(&u.Balance))
}

func fillBar(used, free int64) string {
	const width = 20
	fill := float64(used) / float64(max(1, used+free))
	full := int(fill*width + 0.5)
	return fmt.Sprintf("[%s%s] %3d%%", strings.Repeat("#", full), strings.Repeat(".", width-full), int(100*fill))
}

func hostLossText(l *openapi.HostLoss) string {
	var lacks []string
	if l.NoDomainCount > 0 {
		lacks = append(lacks, "no failure domain for "+words.Count(uint64(l.NoDomainCount), "part"))
	}
	if l.NoRoomCount > 0 {
		lacks = append(lacks, fmt.Sprintf("no room for %s (%s)", words.Count(uint64(l.NoRoomCount), "part"), words.Size(l.NoRoomBytes)))
	}
	if lacks == nil {
		return "the copies of any one host can be rebuilt elsewhere"
	}
	return fmt.Sprintf("a rebuild of host %s would find %s", ui.Printable(l.Host), strings.Join(lacks, ", and "))
}

func backlogText(b *openapi.Backlog) string {
	if b.VolumeCount == 0 && b.Bytes == 0 {
		return "none"
	}
	text := fmt.Sprintf("%s, %s left", words.Count(uint64(b.VolumeCount), "volume"), words.Size(b.Bytes))
	if b.SecondsLeft > 0 {
		text += fmt.Sprintf(", about %v", time.Duration(b.SecondsLeft)*time.Second)
	}
	return text
}
