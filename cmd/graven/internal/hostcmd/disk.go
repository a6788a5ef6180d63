package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// diskChange is the work of `graven cluster disk`.
type diskChange struct {
	app
	local  *machine.Machine
	client *openapi.ClientWithResponses
	daemon openapi.Daemon // as it was last read
}

func (a app) newDisk() *cobra.Command {
	return ui.Group("disk", "Add and remove this host's store disks", "", a.newDiskAdd(), a.newDiskRemove())
}

// onDisk completes a command that changes the disk in its argument, and then lists the host's disks.
func (a app) onDisk(cmd *cobra.Command, change func(c *diskChange, ctx context.Context, dir string) error) *cobra.Command {
	cmd.Args = ui.Exactly("FOLDER")
	cmd.RunE = a.onHost(func(cmd *cobra.Command, h *manager.Host, args []string) error {
		if strings.TrimSpace(args[0]) == "" {
			return fault.Invalidf("FOLDER is empty: name the folder at which the disk is mounted")
		}
		dir, err := filepath.Abs(args[0])
		if err != nil {
			return err
		}
		c := &diskChange{app: a, local: h.Machine}
		if _, c.daemon.DaemonID, err = h.Name(); err != nil {
			return err
		}
		if c.client, err = a.api(h); err != nil {
			return err
		}
		if err := c.refresh(cmd.Context()); err != nil {
			return err
		}
		if err := change(c, cmd.Context(), dir); err != nil {
			return err
		}
		return c.list(cmd.Context())
	})
	return cmd
}

func (c *diskChange) refresh(ctx context.Context) (err error) {
	c.daemon, err = fetchDaemon(ctx, c.client, c.daemon.DaemonID)
	return err
}

func (c *diskChange) list(ctx context.Context) error {
	if err := c.refresh(ctx); err != nil {
		return err
	}
	disks := append([]openapi.DaemonStore{}, apicall.DisksOf(&c.daemon)...)
	return c.ShowValue(map[string]any{"daemon_id": c.daemon.DaemonID, "items": disks}, func(t *ui.Table) {
		t.Row("DISK", "FOLDER", "SIZE", "FREE", "COPIES", "PROBLEM")
		for _, d := range disks {
			t.Row(apicall.DiskName(c.daemon.DaemonID, d.Number), ui.Printable(d.Dir), words.Size(d.SizeBytes), words.Size(d.FreeBytes), d.CopyCount, ui.Printable(d.Error))
		}
	})
}

// diskIn returns what a daemon has reported about the disk in a folder, or nil. A disk that works comes before its predecessor.
func diskIn(d *openapi.Daemon, dir string) (found *openapi.DaemonStore) {
	for _, disk := range apicall.DisksOf(d) {
		if disk.Dir == dir && (found == nil || disk.Error == "") {
			found = &disk
		}
	}
	return found
}

// checkServes returns why a daemon does not serve the disk in a folder.
func checkServes(d *openapi.Daemon, dir string) error {
	switch disk := diskIn(d, dir); {
	case d.State == openapi.DaemonDown:
		return errors.New("it is down")
	case disk == nil:
		return fmt.Errorf("it has not reported %s", dir)
	case disk.Error != "":
		return fmt.Errorf("%s: %s", dir, ui.Printable(disk.Error))
	}
	return nil
}

func (c *diskChange) setDraining(ctx context.Context, disk *openapi.DaemonStore, on bool) error {
	_, err := apicall.Checked(c.client.DrainDiskWithResponse(ctx, c.daemon.DaemonID, max(1, disk.Number),
		openapi.DrainDiskRequest{Draining: on}))
	return err
}

// restartAgent waits until the next agent serves the added disks, and those in its settings that the former agent has served.
func (c *diskChange) restartAgent(ctx context.Context, added ...string) error {
	dirs, err := c.local.StoreDirs()
	if err = errors.Join(err, c.refresh(ctx)); err != nil {
		return err
	}
	former := c.daemon
	check := maintenance{client: c.client, target: manager.Listed{Daemon: former.DaemonID}}
	if why, _ := check.obstacle(ctx, 0); why != "" { // no refusal, since a new disk may be the remedy
		ui.Note(c.Err, "warning: guests may wait while the agent restarts: %s", why)
	}
	dirs = append(slices.DeleteFunc(dirs, func(dir string) bool { return checkServes(&former, dir) != nil }), added...)
	if err = c.local.Services.Restart(ctx, machine.AgentUnit); err == nil {
		err = awaitDaemon(ctx, c.client, former.DaemonID, func(d *openapi.Daemon) error {
			if c.daemon = *d; d.Incarnation == former.Incarnation || d.State == openapi.DaemonDown {
				return errors.New("it has not registered")
			}
			for _, dir := range dirs {
				if err := checkServes(d, dir); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err != nil {
		return fault.WithHint(fmt.Errorf("the agent's settings are changed, but it does not serve with them yet: %w", err), "look at `journalctl -u graven-agent`, and repeat the command")
	}
	return nil
}
