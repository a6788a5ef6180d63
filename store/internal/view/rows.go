package view

import (
	"slices"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Load decodes a record, and passes it to use.
func Load[T schema.Record](e etcd.Entry, use func(*T)) error {
	rec, err := txn.Decode[T](e)
	if err != nil {
		return err
	}
	use(&rec)
	return nil
}

// LastRenewal returns the latest time at which the daemon is known to have renewed its lease, given
// when the lease expired. It is only for display.
func (l *LiveRow) LastRenewal(end time.Time) time.Time {
	return Latest(l.Rec.ReportedAt, end.Add(-time.Duration(l.Rec.TTLSeconds)*time.Second))
}

// Reachable says whether the daemon is up and writers can connect to it.
func (d *DaemonRow) Reachable() bool { return d.Live != nil && !IsUnreachable(d.Live.Rec.Health) }

// DaemonRow has all records about one daemon.
type DaemonRow struct {
	Rec      *schema.DaemonRecord // nil if there are only other records about the daemon
	RecMod   int64
	Live     *LiveRow
	UpAt     time.Time // when this view first saw that lease
	Reserved int64
	SpaceMod int64
	Replicas map[string]string             // replica ID to log ID, from the logs' records
	Learners map[string]string             // the same, for learners only
	Work     map[string]*schema.TaskRecord // tasks that the daemon carries out
	Counted  planner.Liveness              // its part of the tables' liveness
	// changes whenever the daemon comes up; 0 if it has not since the view was filled
	Session       int64
	Condemned     map[string]schema.CondemnedRecord
	LastHeartbeat time.Time    // when this server last renewed its lease
	DownAt        time.Time    // when this server saw the lease expire
	Tried         atomic.Int64 // when this server last had another daemon dial it, in Unix nanoseconds
	Tries         atomic.Int32 // how often, since it was reachable
}

// LiveRow is a daemon's live record. lease is the lease that a heartbeat renews.
type LiveRow struct {
	Rec   *schema.LiveRecord
	Mod   int64
	Lease clientv3.LeaseID
	At    time.Time // when this server saw it

	Summaries map[string]*schema.ReplicaSummary // from rec, by replica ID
}

// LogRow is a log, and its writer if that has a lease.
type LogRow struct {
	Rec    *schema.LogRecord
	Mod    int64
	Writer *WriterRow
	Lost   time.Time // when this server saw the last writer's lease expire
}

// WriterRow is the record of a writer that has a lease.
type WriterRow struct {
	Rec   *schema.WriterRecord
	Mod   int64
	Lease clientv3.LeaseID
}

// Known reports whether the daemon is registered.
func (d *DaemonRow) Known() bool { return d.Rec != nil }

// Empty reports whether no record names the daemon.
func (d *DaemonRow) Empty() bool {
	return d.Rec == nil && d.Live == nil && d.SpaceMod == 0 && len(d.Replicas) == 0 && len(d.Condemned) == 0 &&
		len(d.Work) == 0
}

// State returns the daemon's state as users see it.
func (d *DaemonRow) State() DaemonState {
	switch {
	case d.Live == nil:
		return DaemonDown
	case d.Rec != nil && d.Rec.Draining:
		return DaemonDraining
	}
	return DaemonUp
}

// Addresses returns the present addresses, or the last known ones.
func (d *DaemonRow) Addresses() schema.Addresses {
	switch {
	case d.Live != nil:
		return d.Live.Rec.Addresses
	case d.Rec != nil:
		return d.Rec.Addresses
	}
	return schema.Addresses{}
}

// Free returns how many bytes can still be reserved.
func (d *DaemonRow) Free() int64 {
	if d.Rec == nil || len(d.Replicas)+len(d.Rec.Quarantined) >= MaxInventory { // the daemon's own report lags
		return 0
	}
	free := Unreserved(d.Rec, d.Reserved)
	if d.Live != nil {
		free = min(free, d.Live.Rec.FreeBytes)
	}
	return max(0, free)
}

// Unreserved returns the part of a daemon's capacity that is neither reserved nor quarantined.
func Unreserved(rec *schema.DaemonRecord, reserved int64) int64 {
	return rec.CapacityBytes - rec.QuarantinedBytes - reserved
}

// Latest returns the latest of some times.
func Latest(ts ...time.Time) time.Time {
	return slices.MaxFunc(ts, time.Time.Compare)
}

// Log returns the log's public form.
func (t *Tables) Log(id string, l *LogRow) Log {
	out := Log{
		LogID: id, Name: l.Rec.Name, AckQuorum: l.Rec.AckQuorum,
		CapacityBytes: l.Rec.CapacityBytes, ReplicaBytes: l.Rec.ReplicaBytes,
		SetVersion: l.Rec.SetVersion, Epoch: l.Rec.Epoch,
		Replicas:  make([]Replica, len(l.Rec.Replicas)),
		CreatedAt: l.Rec.CreatedAt, ModRevision: l.Mod, State: LogClosed, Placement: l.Rec.Placement,
		Owner: l.Rec.Owner, Groups: slices.Clone(l.Rec.Groups), Volume: t.VolumeNameOf(id, l.Rec.Name),
	}
	if out.Volume != "" {
		out.VolumeID = VolumeOfLogName(l.Rec.Name)
	}
	for i, lack := range t.Lacks(l) {
		out.Replicas[i] = t.Replica(l.Rec.Replicas[i])
		out.Replicas[i].Lacks = lack
	}
	if l.Writer != nil {
		w := l.Writer.Rec.Writer
		out.Writer, out.State = &w, LogOpen
	}
	switch copies, members := out.Copies(); {
	case copies < l.Rec.OpenQuorum():
		out.State = LogUnavailable
	case out.Writer != nil && out.Writer.Recovering:
		out.State = LogRecovering
	case copies < members:
		out.State = LogDegraded
	}
	return out
}

// Replica returns the replica's public form.
func (t *Tables) Replica(r schema.ReplicaRecord) Replica {
	out := Replica{ReplicaID: r.ReplicaID, DaemonID: r.DaemonID, State: r.State, Replaces: r.Replaces}
	d := t.Daemons[r.DaemonID]
	if d == nil || d.Rec == nil {
		return out
	}
	out.DaemonState = d.State()
	if d.Live == nil {
		return out
	}
	out.Missing = slices.Contains(d.Live.Rec.Missing, r.ReplicaID)
	if sum := d.Live.Summaries[r.ReplicaID]; sum != nil && !out.Missing {
		// otherwise the report is about another replica
		reported := *sum
		out.Reported, out.ReportedAt = &reported, d.Live.Rec.ReportedAt
	}
	return out
}

// Endpoints returns the addresses of a log's replicas.
func (t *Tables) Endpoints(replicas []schema.ReplicaRecord) []Endpoint {
	out := make([]Endpoint, len(replicas))
	for i, r := range replicas {
		out[i] = Endpoint{
			ReplicaID: r.ReplicaID, DaemonID: r.DaemonID, State: r.State, Replaces: r.Replaces,
			Postponed: t.IsReplicaPostponed(replicas, i),
		}
		if d := t.Daemons[r.DaemonID]; d != nil {
			out[i].Live, out[i].Addresses = d.Live != nil, d.Addresses()
		}
	}
	return out
}
