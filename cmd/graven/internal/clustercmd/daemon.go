package clustercmd

import (
	"cmp"
	"context"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// NewDaemon returns the command `graven daemon`.
func NewDaemon(a *ui.App) *cobra.Command {
	return ui.Group("daemon", "Show, drain and remove replica daemons", "",
		newDaemonLs(a), newDaemonShow(a), newDaemonDrain(a), newDaemonUndrain(a), newDaemonMaintenance(a), newDaemonRm(a))
}

func newDaemonLs(a *ui.App) *cobra.Command {
	var state, media, transport string
	var selectors []string
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List the daemons",
		Example: `  graven daemon ls
  graven daemon ls --state down -o json`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	f.StringVar(&state, "state", "", "only daemons in this `STATE`: up, down or draining")
	f.StringVar(&media, "media", "", "only daemons on this `MEDIUM`: pmem, file or volatile")
	f.StringVar(&transport, "transport", "", "only daemons with this `TRANSPORT`: tcp or verbs")
	f.StringArrayVar(&selectors, ui.LabelName, nil, "only daemons with this label, `KEY=VALUE`; repeatable, all must match")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := ui.OneOf("state", state, openapi.DaemonUp, openapi.DaemonDown, openapi.DaemonDraining); err != nil {
			return err
		}
		if err := ui.CheckMedia(media); err != nil {
			return err
		}
		if err := ui.CheckTransport(transport); err != nil {
			return err
		}
		wanted, err := labels.Parse(selectors)
		if err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
			return api.ListDaemonsWithResponse(cmd.Context(), &openapi.ListDaemonsParams{
				State:     ui.Optional(openapi.DaemonState(state)),
				Media:     ui.Optional(openapi.Media(media)),
				Transport: ui.Optional(openapi.Transport(transport)),
				Label:     ui.LabelSelectors(wanted),
				Limit:     limit,
				Continue:  from,
			})
		})
		if err != nil {
			return err
		}
		list, err := apicall.Decoded[openapi.DaemonList](body)
		if err != nil {
			return err
		}
		return a.Show(body, func(t *ui.Table) { DaemonRows(t, list.Items) })
	}
	return cmd
}

// DaemonRows prints a list of daemons.
func DaemonRows(t *ui.Table, daemons []openapi.Daemon) {
	t.Row("DAEMON", "STATE", "MEDIA", "CAPACITY", "FREE", "REPLICAS", "STORE FREE", "COPIES", "ADDRESS", "LABELS", "VERSION")
	for _, d := range daemons {
		copies := ""
		if d.Store != nil {
			copies = strconv.Itoa(int(d.Store.CopyCount))
		}
		size, free := poolSpace(&d)
		t.Row(d.DaemonID, daemonState(&d)+maintenanceMark(t, &d), d.Media, size, free, d.ReplicaCount,
			storeDiskText(d.Store), copies,
			DaemonAddress(&d), ui.LabelText(d.Labels), release.Number(d.Version))
	}
}

// daemonState is the state, and the health if that excludes the daemon from new replicas.
func daemonState(d *openapi.Daemon) string {
	if h := d.Health.State; d.State != openapi.DaemonDown && h != "" && h != openapi.HealthOK {
		return string(d.State) + "(" + string(h) + ")"
	}
	return string(d.State)
}

// maintenanceMark follows the state of a daemon in maintenance. It has no spaces, for scripts that split the columns.
func maintenanceMark(t *ui.Table, d *openapi.Daemon) string {
	if d.MaintenanceUntil == nil {
		return ""
	}
	return "(maintenance-until-" + d.MaintenanceUntil.In(cmp.Or(t.Zone, time.UTC)).Format("2006-01-02T15:04Z07:00") + ")"
}

// DaemonAddress returns the address at which writers connect to the daemon.
func DaemonAddress(d *openapi.Daemon) string {
	if d.TCPAddr == "" {
		return ""
	}
	return net.JoinHostPort(d.TCPAddr, strconv.Itoa(int(d.TCPPort)))
}

func newDaemonShow(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:     "show DAEMON",
		Short:   "Show one daemon",
		Example: `  graven daemon show d1`,
		Args:    ui.Exactly("DAEMON"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := a.Client()
			if err != nil {
				return err
			}
			rsp, err := apicall.Checked(api.GetDaemonWithResponse(cmd.Context(), args[0]))
			if err != nil {
				return err
			}
			d, err := apicall.Decoded[openapi.Daemon](rsp.Body)
			if err != nil {
				return err
			}
			return a.Show(rsp.Body, func(t *ui.Table) { DaemonDetails(t, &d) })
		},
	}
}

// DaemonDetails prints one daemon.
func DaemonDetails(t *ui.Table, d *openapi.Daemon) {
	t.Row("daemon", d.DaemonID)
	t.Row("state", d.State)
	if d.DownSince != nil {
		t.Row("down since", t.Stamp(*d.DownSince))
	}
	if d.MaintenanceUntil != nil {
		t.Row("maintenance", "until "+t.Stamp(*d.MaintenanceUntil))
	}
	t.Row("last seen", t.Stamp(d.LastSeen))
	t.Row("health", strings.TrimSpace(string(d.Health.State)+" "+d.Health.Reason))
	t.Row("address", DaemonAddress(d))
	if d.NvmeAddress != "" {
		t.Row("address for NVMe", d.NvmeAddress)
	}
	t.Row("transports", transportText(d))
	t.Row("pool", d.PoolID)
	t.Row("media", d.Media)
	size, free := poolSpace(d)
	t.Row("capacity", size)
	t.Row("free", free)
	t.Row("reserved", words.Size(d.ReservedBytes))
	t.Row("replicas", d.ReplicaCount)
	if len(d.Missing) > 0 {
		t.Row("missing replicas", d.Missing)
	}
	if len(d.Quarantined) > 0 {
		t.Row("quarantined", words.Size(d.QuarantinedBytes), d.Quarantined)
	}
	for _, disk := range apicall.DisksOf(d) {
		storeDiskRows(t, &disk)
	}
	t.Row("labels", ui.LabelText(d.Labels))
	t.Row("incarnation", d.Incarnation)
	t.Row("lease", strconv.FormatInt(d.LeaseTTLSeconds, 10)+"s")
	t.Row("registered", t.Stamp(d.RegisteredAt))
	t.Row("version", release.Number(d.Version))
}

// transportText lists the transports by which writers reach the daemon.
func transportText(d *openapi.Daemon) string {
	var transports []string
	for _, w := range d.Transports {
		text := string(w)
		if w == openapi.TransportVerbs && d.RNICAddr != "" {
			text += " at " + d.RNICAddr
		}
		transports = append(transports, text)
	}
	return strings.Join(transports, ", ")
}

// auditTime is how long `daemon rm --lost` waits for other daemons to check their copies.
const auditTime = 10 * time.Minute

// RemoveDaemon deletes a daemon. It repeats the request while other daemons check their copies.
func RemoveDaemon(ctx context.Context, a *ui.App, api *openapi.ClientWithResponses, id string, p *openapi.DeleteDaemonParams) error {
	for begun, told := time.Now(), false; ; told = true {
		err := ui.Remove(ctx, func(ctx context.Context) (*openapi.DeleteDaemonResponse, error) {
			return api.DeleteDaemonWithResponse(ctx, id, p)
		})
		if p.Lost == nil || !openapi.IsProblem(err, openapi.ProblemConflict) || time.Since(begun) > auditTime {
			return err
		}
		if !told {
			ui.Note(a.Err, "note: waiting until other daemons have checked the remaining copies of the volumes")
		}
		if wait.Sleep(ctx, time.Second) != nil {
			return err
		}
	}
}

func newDaemonRm(a *ui.App) *cobra.Command {
	var lost, acceptLoss bool
	cmd := &cobra.Command{
		Use:   "rm DAEMON",
		Short: "Remove a daemon that is down and empty",
		Long: `Remove a daemon. First drain it, and stop its agent when it is empty.

--lost removes a daemon whose host is permanently lost, and starts to replace
its replicas and copies of volumes on other daemons. It is refused if that would
make a log unavailable, or if the daemon may have the only complete copy of a
volume. The remaining copies are audited first, which takes some seconds. If the
host returns, its agent stops and leaves its pool unchanged.

The daemon of a host that ` + "`graven cluster`" + ` has set up is refused: remove it with
its host, by ` + "`graven cluster remove`" + `.`,
		Example: `  graven daemon rm d4
  graven daemon rm d4 --lost  # its host is permanently lost`,
		Args: ui.Exactly("DAEMON"),
	}
	cmd.Flags().BoolVar(&lost, "lost", false, "the host is permanently lost: give up its replicas and copies; their logs are degraded until the replicas are replaced")
	cmd.Flags().BoolVar(&acceptLoss, "accept-data-loss", false, "with --lost: give up a copy although the remaining copy has damaged or missing objects")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if acceptLoss && !lost {
			return fault.Invalidf("--accept-data-loss needs --lost")
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		err = RemoveDaemon(cmd.Context(), a, api, args[0], &openapi.DeleteDaemonParams{Lost: ui.Optional(lost), AcceptDataLoss: ui.Optional(acceptLoss)})
		switch {
		case openapi.IsProblem(err, openapi.ProblemDaemonInUse) && !lost && isDown(cmd.Context(), api, args[0]):
			return fault.WithHint(err, "the daemon is down: restart its agent, and empty it with `graven daemon drain %[1]s --wait`; if its host is permanently lost, use `graven daemon rm %[1]s --lost`", args[0])
		case openapi.IsProblem(err, openapi.ProblemDaemonInUse) && !lost:
			return fault.WithHint(err, "empty it with `graven daemon drain %s --wait`, then stop its agent", args[0])
		case err != nil:
			return err
		}
		return a.ShowRemoved("daemon_id", args[0])
	}
	return cmd
}

// isDown reports whether the API shows the daemon as down.
func isDown(ctx context.Context, api *openapi.ClientWithResponses, id string) bool {
	rsp, err := apicall.Checked(api.GetDaemonWithResponse(ctx, id))
	return err == nil && rsp.JSON200 != nil && rsp.JSON200.State == openapi.DaemonDown
}

// poolSpace describes a daemon's pool. A thin pool can promise far more than its size.
func poolSpace(d *openapi.Daemon) (size, free string) {
	if d.ThinPoolBytes > 0 {
		return words.Size(d.ThinPoolBytes) + " thin", words.Size(d.FreeBytes) + " to promise"
	}
	return words.Size(d.CapacityBytes), words.Size(d.FreeBytes)
}
