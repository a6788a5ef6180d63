package store

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidwall/btree"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/history"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/placement"
	"github.com/gravenio/graven/store/planner"
)

// tables holds the content of a View: decoded records and indexes. The view's lock guards it.
// Records are replaced, never modified.
type tables struct {
	daemons map[string]*daemonRow
	logs    map[string]*logRow
	names   map[string]string // log name to ID
	index   *placement.Index
	// condemned has the daemon ID of each condemned replica, by replica ID.
	condemned map[string]string
	// unmarked holds the daemons that are down and have no down_since in their record.
	unmarked map[string]struct{}
	// unreachable holds the daemons that can't dial their own address.
	unreachable map[string]struct{}
	journal     journalTable
	stopped     map[string]uint64         // by daemon ID: the last incarnation that was stopped
	maintenance map[string]maintenanceRow // by daemon ID
	outages     outageTable
	history     *history.Table // nil until the view has these tables

	volumes         map[string]*volumeRow
	volumeNames     btree.Map[string, string]        // volume name to ID
	troubledVolumes map[string]struct{}              // whose last report names an error
	retired         map[string]*schema.RetiredRecord // by volume ID
	snapshotRecords map[string]snapshotRow           // by volume ID
	snapshotWaits   map[string]chan struct{}         // by volume ID; see awaitSnapshots

	transfers map[string]transferRow // by ID

	quotas map[QuotaHolder]QuotaAmount
	growth map[string]schema.GrowthRecord // by volume ID

	diskTables
	publicationTables
	jobs *jobTables

	changes    []*Changes
	made       time.Time // leases that expired earlier are not known
	generation uint64    // the cluster generation
	restoredAt int64     // the revision at which the last restore of etcd was detected, or 0

	tasks map[string]*taskRow
	// taskIDs has the IDs of all tasks, including removals of condemned replicas, sorted.
	taskIDs    btree.Set[string]
	liveness   planner.Liveness // of all daemons
	planner    *schema.PlannerRecord
	plannerMod int64
	candidates map[string]candidate // for the leader election, by key
	servers    map[string]int       // their levels, by lease
	schema     schemaRow
	ring       *schema.KeyRingRecord
	period     periodRow
}

type daemonRow struct {
	rec           *schema.DaemonRecord // nil if there are only other records about the daemon
	recMod        int64
	live          *liveRow
	upAt          time.Time // when this view first saw that lease
	reserved      int64
	spaceMod      int64
	replicas      map[string]string             // replica ID to log ID, from the logs' records
	learners      map[string]string             // the same, for learners only
	work          map[string]*schema.TaskRecord // tasks that the daemon carries out
	counted       planner.Liveness              // its part of the tables' liveness
	session       int64                         // changes whenever the daemon comes up; 0 if it has not since the view was filled
	condemned     map[string]schema.CondemnedRecord
	lastHeartbeat time.Time    // when this server last renewed its lease
	downAt        time.Time    // when this server saw the lease expire
	tried         atomic.Int64 // when this server last had another daemon dial it, in Unix nanoseconds
	tries         atomic.Int32 // how often, since it was reachable
}

// liveRow is a daemon's live record. lease is the lease that a heartbeat renews.
type liveRow struct {
	rec   *schema.LiveRecord
	mod   int64
	lease clientv3.LeaseID
	at    time.Time // when this server saw it

	summaries map[string]*ReplicaSummary // from rec, by replica ID
}

func newLiveRow(rec *schema.LiveRecord, e etcd.Entry, now time.Time) *liveRow {
	l := &liveRow{
		rec: rec, mod: e.ModRevision, lease: e.Lease, at: now,
		summaries: make(map[string]*ReplicaSummary, len(rec.Replicas)),
	}
	for i := range rec.Replicas {
		l.summaries[rec.Replicas[i].ReplicaID] = &rec.Replicas[i]
	}
	return l
}

type logRow struct {
	rec    *schema.LogRecord
	mod    int64
	writer *writerRow
	lost   time.Time // when this server saw the last writer's lease expire
}

type writerRow struct {
	rec   *schema.WriterRecord
	mod   int64
	lease clientv3.LeaseID
}

func newTables() *tables {
	return &tables{
		daemons:     make(map[string]*daemonRow),
		logs:        make(map[string]*logRow),
		names:       make(map[string]string),
		index:       placement.NewIndex(),
		unmarked:    make(map[string]struct{}),
		unreachable: make(map[string]struct{}),
		journal:     journalTable{rows: make(map[string]*journalRow)},
		made:        time.Now(),
		stopped:     make(map[string]uint64),
		maintenance: make(map[string]maintenanceRow),
		outages:     newOutageTable(),

		volumes:         make(map[string]*volumeRow),
		troubledVolumes: make(map[string]struct{}),
		snapshotRecords: make(map[string]snapshotRow),
		snapshotWaits:   make(map[string]chan struct{}),
		retired:         make(map[string]*schema.RetiredRecord),
		diskTables:      newDiskTables(),
		jobs:            newJobTables(),

		quotas: make(map[QuotaHolder]QuotaAmount),
		growth: make(map[string]schema.GrowthRecord),

		condemned:  make(map[string]string),
		tasks:      make(map[string]*taskRow),
		planner:    newPlannerRecord(),
		candidates: make(map[string]candidate),
		servers:    make(map[string]int),
	}
}

func (d *daemonRow) known() bool { return d.rec != nil }

func (d *daemonRow) empty() bool {
	return d.rec == nil && d.live == nil && d.spaceMod == 0 && len(d.replicas) == 0 && len(d.condemned) == 0 && len(d.work) == 0
}

func (d *daemonRow) state() DaemonState {
	switch {
	case d.live == nil:
		return DaemonDown
	case d.rec != nil && d.rec.Draining:
		return DaemonDraining
	}
	return DaemonUp
}

// addresses returns the present addresses, or the last known ones.
func (d *daemonRow) addresses() Addresses {
	switch {
	case d.live != nil:
		return d.live.rec.Addresses
	case d.rec != nil:
		return d.rec.Addresses
	}
	return Addresses{}
}

// free returns how many bytes can still be reserved.
func (d *daemonRow) free() int64 {
	if d.rec == nil || len(d.replicas)+len(d.rec.Quarantined) >= MaxInventory { // the daemon's own report lags
		return 0
	}
	free := unreserved(d.rec, d.reserved)
	if d.live != nil {
		free = min(free, d.live.rec.FreeBytes)
	}
	return max(0, free)
}

// unreserved returns the part of a daemon's capacity that is neither reserved nor quarantined.
func unreserved(rec *schema.DaemonRecord, reserved int64) int64 {
	return rec.CapacityBytes - rec.QuarantinedBytes - reserved
}

// daemon returns the daemon's public form.
func (t *tables) daemon(id string, d *daemonRow) Daemon {
	out := Daemon{
		DaemonID: id, PoolID: d.rec.PoolID, Incarnation: d.rec.Incarnation,
		State: d.state(), Draining: d.rec.Draining, Addresses: d.addresses(),
		CapacityBytes: d.rec.CapacityBytes, FreeBytes: d.free(), ReservedBytes: d.reserved,
		QuarantinedBytes: d.rec.QuarantinedBytes, Media: d.rec.Media,
		Transports: slices.Clone(d.rec.Transports), FlushModes: slices.Clone(d.rec.FlushModes),
		Labels: maps.Clone(d.rec.Labels), Version: d.rec.Version,
		Quarantined: slices.Clone(d.rec.Quarantined), RegisteredAt: d.rec.RegisteredAt,
		LastSeen:    d.rec.LastSeen,
		Identity:    d.rec.Identity,
		Returns:     slices.Clone(d.rec.Returns),
		Placed:      len(d.replicas),
		Condemned:   len(d.condemned),
		ModRevision: max(d.recMod, d.spaceMod),
	}
	out.Disk, out.Disks = t.daemonDisks(id)
	out.MaintenanceUntil = t.maintenance[id].until
	for _, c := range d.condemned {
		out.CondemnedBytes += c.Bytes
	}
	if l := d.live; l != nil {
		out.Health, out.LeaseTTLSeconds = l.rec.Health, l.rec.TTLSeconds
		out.Replicas, out.Missing = slices.Clone(l.rec.Replicas), slices.Clone(l.rec.Missing)
		out.ReportedAt = l.rec.ReportedAt
		out.LastSeen = latest(out.LastSeen, l.rec.ReportedAt, d.lastHeartbeat.UTC())
		out.ModRevision = max(out.ModRevision, l.mod)
		return out
	}
	out.DownSince, out.Stopped = d.rec.DownSince, t.wasStopped(id, d.rec)
	if out.DownSince.IsZero() {
		out.DownSince = d.downAt.UTC()
		out.LastSeen = latest(out.LastSeen, d.lastHeartbeat.UTC())
	}
	return out
}

func latest(ts ...time.Time) time.Time {
	return slices.MaxFunc(ts, time.Time.Compare)
}

// log returns the log's public form.
func (t *tables) log(id string, l *logRow) Log {
	out := Log{
		LogID: id, Name: l.rec.Name, AckQuorum: l.rec.AckQuorum,
		CapacityBytes: l.rec.CapacityBytes, ReplicaBytes: l.rec.ReplicaBytes,
		SetVersion: l.rec.SetVersion, Epoch: l.rec.Epoch,
		Replicas:  make([]Replica, len(l.rec.Replicas)),
		CreatedAt: l.rec.CreatedAt, ModRevision: l.mod, State: LogClosed,
		Owner: l.rec.Owner, Groups: slices.Clone(l.rec.Groups), Volume: t.volumeNameOf(id, l.rec.Name),
	}
	if out.Volume != "" {
		out.VolumeID = volumeOfLogName(l.rec.Name)
	}
	for i, lack := range t.lacks(l) {
		out.Replicas[i] = t.replica(l.rec.Replicas[i])
		out.Replicas[i].Lacks = lack
	}
	if l.writer != nil {
		w := l.writer.rec.Writer
		out.Writer, out.State = &w, LogOpen
	}
	switch copies, members := out.Copies(); {
	case copies < l.rec.OpenQuorum():
		out.State = LogUnavailable
	case out.Writer != nil && out.Writer.Recovering:
		out.State = LogRecovering
	case copies < members:
		out.State = LogDegraded
	}
	return out
}

func (t *tables) replica(r schema.ReplicaRecord) Replica {
	out := Replica{ReplicaID: r.ReplicaID, DaemonID: r.DaemonID, State: r.State, Replaces: r.Replaces}
	d := t.daemons[r.DaemonID]
	if d == nil || d.rec == nil {
		return out
	}
	out.DaemonState = d.state()
	if d.live == nil {
		return out
	}
	out.Missing = slices.Contains(d.live.rec.Missing, r.ReplicaID)
	if sum := d.live.summaries[r.ReplicaID]; sum != nil && !out.Missing { // otherwise the report is about another replica
		reported := *sum
		out.Reported, out.ReportedAt = &reported, d.live.rec.ReportedAt
	}
	return out
}

// endpoints returns the addresses of a log's replicas.
func (t *tables) endpoints(replicas []schema.ReplicaRecord) []Endpoint {
	out := make([]Endpoint, len(replicas))
	for i, r := range replicas {
		out[i] = Endpoint{ReplicaID: r.ReplicaID, DaemonID: r.DaemonID, State: r.State, Replaces: r.Replaces, Postponed: t.isReplicaPostponed(replicas, i)}
		if d := t.daemons[r.DaemonID]; d != nil {
			out[i].Live, out[i].Addresses = d.live != nil, d.addresses()
		}
	}
	return out
}
