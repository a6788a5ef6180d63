package poolcmd

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// namedDisk is a disk that a user has named.
type namedDisk struct {
	api      *openapi.ClientWithResponses
	DaemonID string `json:"daemon_id"`
	Number   int    `json:"number"`
}

func (d *namedDisk) String() string { return fmt.Sprintf("%s:%d", d.DaemonID, d.Number) }

// findDisk reads DAEMON:NUMBER, DAEMON:FOLDER, or the ID of a daemon with one disk.
func findDisk(ctx context.Context, api *openapi.ClientWithResponses, text string) (*namedDisk, error) {
	daemonID, which, _ := strings.Cut(text, ":")
	daemonID, which = strings.TrimSpace(daemonID), strings.TrimSpace(which)
	if daemonID == "" || strings.Contains(daemonID, "/") {
		return nil, fault.Invalidf("the disk is %q: must be DAEMON:NUMBER or DAEMON:FOLDER, such as d1:2", text)
	}
	daemon, err := apicall.Answer[openapi.Daemon](api.GetDaemonWithResponse(ctx, daemonID))
	if err != nil {
		return nil, err
	}
	all, names := apicall.DisksOf(&daemon), []string{}
	for i := range all {
		d := &namedDisk{api, daemonID, max(1, all[i].Number)}
		if which == strconv.Itoa(d.Number) || path.Clean(which) == all[i].Dir || which == "" && len(all) == 1 {
			return d, nil
		}
		names = append(names, fmt.Sprintf("%s (%s)", d, all[i].Dir))
	}
	return nil, fault.Invalidf("%q names no store disk: daemon %s has %s", text, daemonID, cmp.Or(strings.Join(names, ", "), "none"))
}

// onDisk completes a command that changes the disk in its argument. change returns the disk's new state.
func onDisk(a *ui.App, cmd *cobra.Command, change func(context.Context, *namedDisk) (string, error)) *cobra.Command {
	cmd.Args = ui.Exactly("DISK")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := a.Client()
		if err != nil {
			return err
		}
		d, err := findDisk(cmd.Context(), api, args[0])
		if err != nil {
			return err
		}
		state, err := change(cmd.Context(), d)
		if err != nil {
			return err
		}
		return a.ShowValue(d, func(t *ui.Table) { t.Row(fmt.Sprintf("store disk %s is %s", d, state)) })
	}
	return cmd
}

func (d *namedDisk) drain(ctx context.Context, on bool) error {
	_, err := apicall.Checked(d.api.DrainDiskWithResponse(ctx, d.DaemonID, d.Number,
		openapi.DrainDiskRequest{Draining: on}))
	return err
}

func (d *namedDisk) drainState(daemon *openapi.Daemon) ui.DrainState {
	all := apicall.DisksOf(daemon)
	i := slices.IndexFunc(all, func(s openapi.DaemonStore) bool { return max(1, s.Number) == d.Number })
	if i < 0 {
		return ui.DrainState{Removed: true}
	}
	n := all[i].VolumeCount
	return ui.DrainState{
		Empty: n == 0, HasCopies: n > 0, Undrained: n > 0 && !all[i].Draining,
		Left: fmt.Sprintf("%s: the copies of %s have to move to disks with room", d, words.Count(uint64(n), "volume")),
	}
}

func newStoreDrain(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "drain DISK",
		Short: "Move all copies off one store disk",
		Long: `Drain a store disk: it gets no new copies, and its copies move to other disks.
The daemon's pool and its other disks stay in use. The drain lasts until the
disk is undrained or replaced.

DISK is DAEMON:NUMBER, as ` + "`graven df`" + ` shows it, or DAEMON:FOLDER.`,
		Example: "  graven store drain d1:2 --wait",
	}
	waits := cmd.Flags().Bool("wait", false, "wait until no volume has a copy on the disk")
	var timeout time.Duration
	ui.TimeoutFlag(cmd.Flags(), &timeout)
	return onDisk(a, cmd, func(ctx context.Context, d *namedDisk) (string, error) {
		ctx, cancel := ui.WithTimeout(ctx, timeout)
		defer cancel()
		if err := d.drain(ctx, true); err != nil || !*waits {
			return "draining", err
		}
		_, err := a.AwaitDrain(ctx, d.api, ui.Drain{
			DaemonID: d.DaemonID, Name: "store disk " + d.String(), Hint: fmt.Sprintf("stop that with `graven store undrain %s`", d), State: d.drainState,
		})
		return "empty", err
	})
}

func newStoreUndrain(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{Use: "undrain DISK", Short: "Let a store disk get copies again", Example: "  graven store undrain d1:2"}
	return onDisk(a, cmd, func(ctx context.Context, d *namedDisk) (string, error) {
		return "no longer draining", d.drain(ctx, false)
	})
}

func newStoreForget(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "forget DISK",
		Short: "Remove a former store disk from the cluster's list",
		Long: `Remove a store disk from the cluster's list, which ends its alarm. No volume may
have a copy on it, and its agent must run without it. No file is deleted.`,
		Example: "  graven store forget d1:2",
	}
	return onDisk(a, cmd, func(ctx context.Context, d *namedDisk) (string, error) {
		_, err := apicall.Checked(d.api.ForgetDiskWithResponse(ctx, d.DaemonID, d.Number))
		return "forgotten", err
	})
}
