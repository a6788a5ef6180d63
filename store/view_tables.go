package store

import (
	"maps"
	"slices"

	"github.com/tidwall/btree"

	"github.com/gravenio/graven/store/history"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/protection"
	"github.com/gravenio/graven/store/internal/publications"
	"github.com/gravenio/graven/store/internal/restores"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// tables holds the content of a View: decoded records and indexes. The view's lock guards it.
// Records are replaced, never modified.
type tables struct {
	*view.Tables
	copies       *copies.Table
	restores     *restores.Table
	jobs         *jobs.Table
	publications *publications.Table
	protection   *protection.Table

	names map[string]string // log name to ID
	index *placement.Index
	// condemned has the daemon ID of each condemned replica, by replica ID.
	condemned map[string]string
	// unmarked holds the daemons that are down and have no down_since in their record.
	unmarked map[string]struct{}
	// unreachable holds the daemons that can't dial their own address.
	unreachable     map[string]struct{}
	journal         journalTable
	stopped         map[string]uint64 // by daemon ID: the last incarnation that was stopped
	outages         outageTable
	history         *history.Table         // nil until the view has these tables
	troubledVolumes map[string]struct{}    // whose last report names an error
	snapshotRecords map[string]snapshotRow // by volume ID
	transfers       map[string]transferRow // by ID
	quotas          map[QuotaHolder]QuotaAmount
	growth          map[string]schema.GrowthRecord // by volume ID
	changes         []*Changes
	// taskIDs has the IDs of all tasks, including removals of condemned replicas, sorted.
	taskIDs       btree.Set[string]
	plannerMod    int64
	clusterSchema int // the schema version of the cluster's record
	clusterID     string
}

func newTables() *tables {
	t := &tables{
		Tables:          view.NewTables(),
		names:           make(map[string]string),
		index:           placement.NewIndex(),
		unmarked:        make(map[string]struct{}),
		unreachable:     make(map[string]struct{}),
		journal:         journalTable{rows: make(map[string]*journalRow)},
		stopped:         make(map[string]uint64),
		outages:         newOutageTable(),
		troubledVolumes: make(map[string]struct{}),
		snapshotRecords: make(map[string]snapshotRow),
		quotas:          make(map[QuotaHolder]QuotaAmount),
		growth:          make(map[string]schema.GrowthRecord),
		condemned:       make(map[string]string),
	}
	t.copies = copies.NewTable(t.Tables, copies.Neighbors{
		DisksChanged: t.refresh, CopiesChanged: t.daemonChanged,
		QueueOf: func(id string) *schema.JobQueueRecord { return t.jobs.QueueOf(id) },
	})
	t.restores = restores.NewTable(t.Tables, t.copies)
	t.jobs = jobs.NewTable(t.Tables, t.copies)
	t.protection = protection.NewTable(t.Tables, t.jobs)
	t.publications = publications.NewTable(t.Tables, t.copies)
	return t
}

// daemon returns the daemon's public form.
func (t *tables) daemon(id string, d *view.DaemonRow) Daemon {
	out := Daemon{
		DaemonID: id, PoolID: d.Rec.PoolID, Incarnation: d.Rec.Incarnation,
		State: d.State(), Draining: d.Rec.Draining, Addresses: d.Addresses(),
		CapacityBytes: d.Rec.CapacityBytes, FreeBytes: d.Free(), ReservedBytes: d.Reserved,
		ThinBytes:        d.Rec.ThinBytes,
		QuarantinedBytes: d.Rec.QuarantinedBytes, Media: d.Rec.Media,
		Transports: slices.Clone(d.Rec.Transports), FlushModes: slices.Clone(d.Rec.FlushModes),
		Labels: maps.Clone(d.Rec.Labels), Version: d.Rec.Version,
		Quarantined: slices.Clone(d.Rec.Quarantined), RegisteredAt: d.Rec.RegisteredAt,
		LastSeen:    d.Rec.LastSeen,
		Identity:    d.Rec.Identity,
		Returns:     slices.Clone(d.Rec.Returns),
		Placed:      len(d.Replicas),
		Condemned:   len(d.Condemned),
		ModRevision: max(d.RecMod, d.SpaceMod),
	}
	out.Disk, out.Disks = t.copies.DaemonDisks(id)
	out.MaintenanceUntil, out.NVMeAddress = t.Maintenance[id].Until, t.publications.PortalOf(id)
	for _, c := range d.Condemned {
		out.CondemnedBytes += c.Bytes
	}
	if l := d.Live; l != nil {
		out.Health, out.LeaseTTLSeconds = l.Rec.Health, l.Rec.TTLSeconds
		out.Replicas, out.Missing = slices.Clone(l.Rec.Replicas), slices.Clone(l.Rec.Missing)
		out.ReportedAt = l.Rec.ReportedAt
		out.LastSeen = view.Latest(out.LastSeen, l.Rec.ReportedAt, d.LastHeartbeat.UTC())
		out.ModRevision = max(out.ModRevision, l.Mod)
		return out
	}
	out.DownSince, out.Stopped = d.Rec.DownSince, t.wasStopped(id, d.Rec)
	if out.DownSince.IsZero() {
		out.DownSince = d.DownAt.UTC()
		out.LastSeen = view.Latest(out.LastSeen, d.LastHeartbeat.UTC())
	}
	return out
}
