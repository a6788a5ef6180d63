package server

import (
	"fmt"
	"slices"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// withClones adds, for each alarm about the copies of a volume, one for each of its clones: they read these copies, too. A clone has one alarm of a kind, which
// follows from all daemons that it lacks.
func withClones(alarms []alarm, weak []store.WeakCopies) []alarm {
	at := make(map[string]int, len(alarms)) // by volume ID
	for i := range alarms {
		at[alarms[i].VolumeID] = i
	}
	own := slices.Clone(alarms)
	for i := range weak {
		n, ok := at[weak[i].VolumeID]
		if !ok || n >= len(own) {
			continue
		}
		for _, c := range weak[i].Clones {
			if has, ok := at[c.VolumeID]; ok {
				alarms[has].causes = slices.Concat(alarms[has].causes, own[n].causes)
				continue
			}
			a := newAlarm(own[n].Kind, fmt.Sprintf("volume %s depends on its origin: %s", c.Name, own[n].Detail))
			a.VolumeID, a.Volume, a.LogID, a.causes, a.inUse = c.VolumeID, c.Name, c.LogID, own[n].causes, c.Served
			at[c.VolumeID], alarms = len(alarms), append(alarms, a)
		}
	}
	return alarms
}

func originCopies(origins []store.OriginCopies) (all []openapi.OriginCopies) {
	for _, o := range origins {
		all = append(all, openapi.OriginCopies{VolumeID: o.VolumeID, Volume: o.Name, Retired: o.Deleted, Copies: volumeCopies(o.Copies)})
	}
	return all
}
