package server

import (
	"slices"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

func TestStoreDiskInMemory(t *testing.T) {
	t.Parallel()
	disk := store.Disk{Volatile: true, SizeBytes: 1 << 30, FreeBytes: 1 << 30}
	all := diskAlarms(&store.Daemon{Media: "file", Disk: &store.DaemonDisk{Disk: disk}})
	if !slices.ContainsFunc(all, func(a alarm) bool { return a.Kind == openapi.AlarmVolatileMedia }) {
		t.Errorf("alarms: %+v", all)
	}
}

func TestMisplacedCopiesAreNotUnavailable(t *testing.T) {
	t.Parallel()
	misplaced := store.VolumeCopy{State: store.CopyOK, Complete: true, Misplaced: "is on a daemon without the label ssd=yes"}
	unavailable, weak := copyAlarms([]store.WeakCopies{{Known: true, Wanted: 2, Copies: []store.VolumeCopy{misplaced, misplaced}}})
	if len(unavailable) > 0 || len(weak) != 1 || weak[0].Kind != openapi.AlarmVolumeCopies {
		t.Errorf("unavailable: %+v; degraded: %+v", unavailable, weak)
	}
}
