package view

import (
	"time"

	"github.com/tidwall/btree"

	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
)

// Tables holds the decoded records that all subjects share, and their indexes. The view's lock guards it.
// Records are replaced, never modified.
type Tables struct {
	Daemons     map[string]*DaemonRow
	Logs        map[string]*LogRow
	Maintenance map[string]MaintenanceRow // by daemon ID
	Volumes     map[string]*VolumeRow
	VolumeNames btree.Map[string, string]        // volume name to ID
	Retired     map[string]*schema.RetiredRecord // by volume ID
	Waits       map[string]chan struct{}         // by volume ID; see AwaitChange
	linked      map[string]string                // see link
	Made        time.Time                        // leases that expired earlier are not known
	Generation  uint64                           // the cluster generation
	RestoredAt  int64                            // the revision at which the last restore of etcd was detected, or 0
	RosterAt    int64                            // the revision of the last change of any volume's clients, or 0
	Tasks       map[string]*TaskRow
	Liveness    planner.Liveness // of all daemons
	Planner     *schema.PlannerRecord
	Candidates  map[string]Candidate // for the leader election, by key
	Servers     map[string]int       // their levels, by lease
	Ring        *schema.KeyRingRecord
	Period      PeriodRow
}

// NewTables returns empty tables.
func NewTables() *Tables {
	return &Tables{
		Daemons:     make(map[string]*DaemonRow),
		Logs:        make(map[string]*LogRow),
		Made:        time.Now(),
		Maintenance: make(map[string]MaintenanceRow),
		Volumes:     make(map[string]*VolumeRow),
		Waits:       make(map[string]chan struct{}),
		linked:      make(map[string]string),
		Retired:     make(map[string]*schema.RetiredRecord),
		Tasks:       make(map[string]*TaskRow),
		Planner:     NewPlannerRecord(),
		Candidates:  make(map[string]Candidate),
		Servers:     make(map[string]int),
	}
}
