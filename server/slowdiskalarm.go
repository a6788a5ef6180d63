package server

import (
	"fmt"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// slowDiskAlarm returns an alarm while a daemon reports that its disk for volumes is slow.
func slowDiskAlarm(d *store.Daemon, disk *store.DaemonDisk) []alarm {
	if disk.SlowRate == 0 || disk.Error != "" {
		return nil
	}
	return []alarm{daemonAlarm(openapi.AlarmStoreDisk, d, fmt.Sprintf(
		"the disk for volumes of daemon %s%s is slow: %.1f MB/s, which holds up the volumes with a copy there; see whether the kernel reports errors of the disk, and move the copies with `graven store drain %s:%d`",
		d.DaemonID, prefixed(" (", disk.Dir, ")"), float64(disk.SlowRate)/1e6, d.DaemonID, max(1, disk.Number)))}
}
