package server

import (
	"fmt"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// slowDiskAlarm returns an alarm while a daemon reports that its disk for volumes is slow.
func slowDiskAlarm(d *store.Daemon) []alarm {
	if d.Disk == nil || d.State == store.DaemonDown || d.Disk.SlowRate == 0 || d.Disk.Error != "" {
		return nil
	}
	return []alarm{daemonAlarm(openapi.AlarmStoreDisk, d, fmt.Sprintf(
		"the disk for volumes of daemon %s%s is slow: %.1f MB/s, which holds up the volumes with a copy there; see whether the kernel reports errors of the disk, and move the copies with `graven daemon drain %s`",
		d.DaemonID, prefixed(" (", d.Disk.Dir, ")"), float64(d.Disk.SlowRate)/1e6, d.DaemonID))}
}
