package apicall

import (
	"strconv"

	"github.com/gravenio/graven/openapi"
)

// DisksOf returns each store disk of a daemon.
func DisksOf(d *openapi.Daemon) []openapi.DaemonStore {
	if len(d.Disks) > 0 || d.Store == nil {
		return d.Disks
	}
	return []openapi.DaemonStore{*d.Store}
}

// DiskName returns how commands name a store disk. The number is 0 if the daemon has only one.
func DiskName(daemonID string, number int) string {
	if number == 0 {
		return daemonID
	}
	return daemonID + ":" + strconv.Itoa(number)
}
