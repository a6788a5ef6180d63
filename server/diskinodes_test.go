package server

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/store"
)

func TestAlarmNamesTheInodes(t *testing.T) {
	t.Parallel()
	disk := &store.DaemonDisk{Disk: store.Disk{SizeBytes: 1 << 40, FewInodes: true}, NearlyFull: true}
	if all := diskAlarms(&store.Daemon{DaemonID: "d1", State: store.DaemonUp, Disk: disk}); len(all) != 1 || !strings.Contains(all[0].Detail, "df -i") {
		t.Errorf("the alarms are %+v", all)
	}
}
