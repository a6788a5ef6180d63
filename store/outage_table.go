package store

import (
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// resource identifies a resource that can become unavailable.
type resource struct {
	kind schema.OutageKind
	id   string
}

// outageTable holds the outage records in the view.
type outageTable struct {
	rows  map[string]outageRow // by key
	since map[resource]time.Time
}

type outageRow struct {
	rec *schema.OutageRecord
	mod int64
}

func newOutageTable() outageTable {
	return outageTable{rows: make(map[string]outageRow), since: make(map[resource]time.Time)}
}

func (t *outageTable) set(key string, rec *schema.OutageRecord, mod int64) {
	t.remove(key)
	t.rows[key] = outageRow{rec, mod}
	for id, ms := range rec.Since {
		t.since[resource{rec.Kind, id}] = time.UnixMilli(ms).UTC()
	}
}

func (t *outageTable) remove(key string) {
	if row, ok := t.rows[key]; ok {
		for id := range row.rec.Since {
			delete(t.since, resource{row.rec.Kind, id})
		}
		delete(t.rows, key)
	}
}

// UnavailableSince returns when a log became unavailable; zero if the outage is not recorded yet.
func (v *View) UnavailableSince(logID string) time.Time {
	return v.unavailableSince(resource{schema.OutageQuorum, logID})
}

// StoreFailingSince returns when the requests to a volume's object store began to fail; zero if the
// outage is not recorded yet.
func (v *View) StoreFailingSince(volumeID string) time.Time {
	return v.unavailableSince(resource{schema.OutageStore, volumeID})
}

func (v *View) unavailableSince(s resource) time.Time {
	v.core.RLock()
	defer v.core.RUnlock()
	return v.t.outages.since[s]
}
