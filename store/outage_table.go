package store

import "time"

// outageKind is what can go away and return.
type outageKind string

const (
	outageDaemon  outageKind = "daemon"  // by daemon ID
	outageQuorum  outageKind = "quorum"  // by log ID
	outageGateway outageKind = "gateway" // by volume ID
	outageStore   outageKind = "store"   // by volume ID
)

// absentee is one thing that can go away.
type absentee struct {
	kind outageKind
	id   string
}

// outageRecord has subjects that the journal calls away, and has not called back yet. With it, the next leader goes on where the last one ended.
type outageRecord struct {
	version
	Kind  outageKind       `json:"kind"`
	Since map[string]int64 `json:"since"` // by ID, in milliseconds since 1970
}

// outageTable has these records in the view.
type outageTable struct {
	rows  map[string]outageRow // by key
	since map[absentee]time.Time
}

type outageRow struct {
	rec *outageRecord
	mod int64
}

func newOutageTable() outageTable {
	return outageTable{rows: make(map[string]outageRow), since: make(map[absentee]time.Time)}
}

func (t *outageTable) set(key string, rec *outageRecord, mod int64) {
	t.remove(key)
	t.rows[key] = outageRow{rec, mod}
	for id, ms := range rec.Since {
		t.since[absentee{rec.Kind, id}] = time.UnixMilli(ms).UTC()
	}
}

func (t *outageTable) remove(key string) {
	if row, ok := t.rows[key]; ok {
		for id := range row.rec.Since {
			delete(t.since, absentee{row.rec.Kind, id})
		}
		delete(t.rows, key)
	}
}

// UnavailableSince returns since when a log has been unavailable; zero if that is not on record yet.
func (v *View) UnavailableSince(logID string) time.Time {
	return v.awaySince(absentee{outageQuorum, logID})
}

// StoreFailingSince returns since when the requests to a volume's store have been failing; zero if that is not on record yet.
func (v *View) StoreFailingSince(volumeID string) time.Time {
	return v.awaySince(absentee{outageStore, volumeID})
}

func (v *View) awaySince(s absentee) time.Time {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.outages.since[s]
}
