package replog

import (
	"testing"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog/core"
)

func TestMaintenancePostponesAReplacement(t *testing.T) {
	t.Parallel()
	id := format.ID{1}
	for name, c := range map[string]struct {
		next Replica
		want bool
	}{
		"it lasts":            {Replica{ID: id, Down: true, Postponed: true}, false},
		"it ends":             {Replica{ID: id, Down: true}, true},
		"the daemon has come": {Replica{ID: id}, false}, // and has yet to catch up
	} {
		h := health{since: map[format.ID]time.Time{id: time.Now().Add(-2 * time.Hour)}}
		isReplaced := func(r Replica) bool {
			h.postpone([]Replica{r})
			status := make([]core.ReplicaStatus, 1)
			status[0].ID, status[0].Stage = id, "away"
			worst, _ := h.update(status, 0)
			return h.overdue(worst, time.Hour)
		}
		if during, then := isReplaced(Replica{ID: id, Down: true, Postponed: true}), isReplaced(c.next); during || then != c.want {
			t.Errorf("%s: replaced during the maintenance: %t; then: %t", name, during, then)
		}
	}
}
