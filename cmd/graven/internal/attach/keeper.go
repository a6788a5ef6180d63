package attach

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/volume/frontend/kernel"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// startKeeper starts a keeper that outlasts this command and its terminal.
func (t *Attachment) startKeeper(socket string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(string(t.disk), "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(self, "volume", "attach", t.name, "--foreground", "--socket", socket)
	cmd.Args[0], cmd.Dir, cmd.Env = "graven", "/", []string{"PATH=" + os.Getenv("PATH")}
	cmd.Stderr, cmd.SysProcAttr = log, &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	return cmd.Process.Release()
}

// Keep keeps the disk in this process until ctx ends. It calls ready when the disk can be used.
func (t *Attachment) Keep(ctx context.Context, log *slog.Logger, ready func(kernel.Record)) (err error) {
	if t.socket, err = socket.Path(t.socket, t.name); err != nil {
		return err
	}
	ui.BecomeFlusher(ctx, log)
	if r, _ := t.disk.Record(); r.Device != "" { // the restart of the service does not wait for a gateway
		ui.NotifyReady()
	}
	return kernel.Keep(ctx, t.disk, kernel.Options{
		Name: t.name, Socket: t.socket, Drivers: t.drivers, Logger: log,
		Identify: func() (id kernel.Identity, err error) {
			var r socket.Record
			text, err := os.ReadFile(t.socket + ".lock")
			if err == nil {
				err = json.Unmarshal(text, &r)
			}
			if r.Gone {
				return id, err
			}
			return kernel.Identity{VolumeID: r.VolumeID, Memory: uint64(r.MemoryID), Departures: r.Departures}, err
		},
		BlockSize: func() (uint32, error) {
			r, err := socket.ReadRecord(t.socket)
			return uint32(r.BlockSize), err
		},
		Ready: func(r kernel.Record) {
			ready(r)
			ui.NotifyReady()
		},
		BlocksAdmission: pacemakerWaits,
		ShutsDown:       systemctl.IsStopping,
	})
}

// pacemakerWaits reports whether systemd has yet to start Pacemaker. Its start waits until the disk's
// unit is ready or has failed, and a fenced host is refused until Pacemaker has unfenced it.
func pacemakerWaits() bool {
	out, _ := exec.Command("systemctl", "list-jobs", "--no-legend", "pacemaker*.service").Output() // there may be no systemd
	return strings.Contains(string(out), "pacemaker")
}
