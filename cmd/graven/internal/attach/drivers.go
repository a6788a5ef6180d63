package attach

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/volume/frontend/kernel"
)

// CheckDrivers returns an error unless the list names drivers of the kernel.
func CheckDrivers(drivers []string) error {
	for _, d := range drivers {
		if d != kernel.Ublk && d != kernel.NBD {
			return fault.Invalidf("--driver is %.40q: must be ublk, nbd or both", d)
		}
	}
	if len(drivers) == 0 {
		return fault.Invalidf("--driver is empty: must be ublk, nbd or both")
	}
	return nil
}

// chosenDrivers has a file for each volume that was attached with --driver. Unlike the disk's record, it outlasts a restart of the host.
const chosenDrivers = "/var/lib/graven-disks"

// recallDrivers takes the drivers that an earlier command has named.
func (t *Attachment) recallDrivers() {
	text, _ := os.ReadFile(filepath.Join(chosenDrivers, t.name)) // usually there is none
	if drivers := strings.Fields(string(text)); CheckDrivers(drivers) == nil {
		t.drivers = drivers
	}
}

// rememberDrivers keeps the drivers for the next boot. The disk works without that.
func (t *Attachment) rememberDrivers() {
	path, text := filepath.Join(chosenDrivers, t.name), strings.Join(t.drivers, " ")+"\n"
	if old, _ := os.ReadFile(path); string(old) == text {
		return
	}
	if err := errors.Join(os.MkdirAll(chosenDrivers, 0o750), atomicfile.Write(path, []byte(text))); err != nil {
		ui.Note(t.notes, "After a restart of the host, the disk may get another driver: %v.", err)
	}
}

// forgetDrivers removes the choice, unless the disk is attached at each boot.
func (t *Attachment) forgetDrivers(ctx context.Context) error {
	path := filepath.Join(chosenDrivers, t.name)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) ||
		systemctl.Run(ctx, "is-enabled", "graven-disk@"+t.name+".service") == nil {
		return nil
	}
	return os.Remove(path)
}
