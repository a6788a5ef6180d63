package logcmd

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/replog"
)

func TestUnreadReplicasAreNotSaidToDiffer(t *testing.T) {
	t.Parallel()
	agrees, unread, differs := replog.ReplicaReport{DaemonID: "d1", Agrees: true}, replog.ReplicaReport{DaemonID: "d2", Error: "refused"}, replog.ReplicaReport{DaemonID: "d3"}
	err := disagreement(&replog.VerifyReport{Log: "l1", Replicas: []replog.ReplicaReport{agrees, unread}})
	if !strings.Contains(err.Error(), "d2 could not be read") || strings.Contains(err.Error(), "do not agree") {
		t.Error(err)
	}
	err = disagreement(&replog.VerifyReport{Log: "l1", Replicas: []replog.ReplicaReport{agrees, unread, differs}})
	if !strings.Contains(err.Error(), "on d3 do not agree") || !strings.Contains(err.Error(), "d2 could not be read") {
		t.Error(err)
	}
}
