package store

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/store/placement"
)

// set updates the tables with one key's value. Keys that the view does not show are ignored.
func (t *tables) set(e entry, now time.Time) error {
	table, id := splitKey(e.key)
	switch table {
	case tableDaemons:
		return load(e, func(rec *daemonRecord) {
			d := t.row(id)
			d.rec, d.recMod = rec, e.mod
			t.refresh(id)
			t.logsChanged(id)
		})
	case tableLive:
		return load(e, func(rec *liveRecord) {
			d := t.row(id)
			if d.live == nil || d.live.lease != e.lease {
				d.session = e.mod
			}
			d.live, d.downAt = newLiveRow(rec, e, now), time.Time{}
			t.refresh(id)
			t.logsChanged(id)
		})
	case tableSpace:
		return load(e, func(rec *spaceRecord) {
			d := t.row(id)
			d.reserved, d.spaceMod = rec.ReservedBytes, e.mod
			t.refresh(id)
		})
	case tableLogs:
		return loadGuarded(t, e, func(rec *logRecord) { t.setLog(id, rec, e.mod) })
	case tableWriters:
		return load(e, func(rec *writerRecord) {
			if l := t.logs[id]; l != nil {
				l.writer = &writerRow{rec: rec, mod: e.mod, lease: e.lease}
				t.logChanged(id)
				t.snapshotsChanged(volumeOfLogName(l.rec.Name))
			}
		})
	case tableVolumes:
		return loadGuarded(t, e, func(rec *volumeRecord) {
			t.setVolume(id, rec, e.mod)
			t.logChanged(rec.LogID)
		})
	case tableBlockSizes:
		return load(e, func(rec *blockSizeRecord) { t.volumeRow(id).blockSize = rec.Bytes })
	case tableVolumeReports:
		return load(e, func(rec *volumeReportRecord) { t.setVolumeReport(id, &rec.VolumeReport, now) })
	case tableSnapshots:
		return loadGuarded(t, e, func(rec *snapshotsRecord) { t.changeSnapshots(id, func(r *snapshotRow) { r.base = rec }) })
	case tableSnapshotChanges:
		return load(e, func(rec *snapshotChanges) { t.changeSnapshots(id, func(r *snapshotRow) { r.changes = rec }) })
	case tableSnapshotTasks:
		return load(e, func(rec *snapshotTaskRecord) { t.setSnapshotTask(id, rec, e.made) })
	case tableClones:
		return loadGuarded(t, e, func(rec *cloneRecord) { t.setClone(id, rec) })
	case tableHosts:
		return loadGuarded(t, e, func(rec *hostsRecord) {
			t.volumeRow(id).hosts = rec
			t.snapshotsChanged(id)
		})
	case tableGateways:
		volumeID, _, _ := strings.Cut(id, "/")
		t.snapshotsChanged(volumeID)
	case tableRetired:
		return loadGuarded(t, e, func(rec *retiredRecord) { t.retired[id] = rec })
	case tableStores:
		return load(e, func(rec *diskRecord) { t.setDisk(id, rec, e.mod) })
	case tableCopies:
		return loadGuarded(t, e, func(rec *copySetRecord) { t.setCopies(id, rec, e.mod) })
	case tableUnneeded:
		t.setUnneeded(id, e.mod)
	case tableTasks:
		return load(e, func(rec *taskRecord) { t.setTask(id, rec, e.mod) })
	case tablePlanner:
		return load(e, func(rec *plannerRecord) { t.planner, t.plannerMod = rec, e.mod })
	case tableElection:
		t.candidates[e.key] = candidate{name: string(e.value), since: e.mod}
	case tableServers:
		return load(e, func(rec *serverRecord) { t.servers[id] = rec.Level })
	case tableCondemned:
		daemonID, replicaID, ok := strings.Cut(id, "/")
		if !ok {
			return fmt.Errorf("store: key %s names no replica", e.key)
		}
		return load(e, func(rec *condemnedRecord) {
			t.row(daemonID).condemned[replicaID], t.condemned[replicaID] = *rec, daemonID
			t.listTask(removalID(replicaID))
			t.daemonChanged(daemonID)
		})
	case tableCluster:
		return load(e, func(rec *clusterRecord) { t.life, t.schema.cluster, t.schema.mod = rec.Life, rec, e.mod })
	case tableEvents:
		t.journal.set(id, e)
	case tableKeys:
		return t.setGranting(e, now)
	default:
		t.setShown(table, id, e, now)
	}
	return nil
}

// setShown updates what is only shown to operators. A value that can't be read is left out, so that the view goes on.
func (t *tables) setShown(table, id string, e entry, now time.Time) {
	switch table {
	case tableStopped:
		_ = load(e, func(rec *stoppedRecord) { t.stopped[id] = rec.Incarnation })
	case tableOutages:
		_ = load(e, func(rec *outageRecord) { t.outages.set(e.key, rec, e.mod) })
	case tableActivity:
		_ = load(e, func(rec *activityRecord) { t.addActivity(rec, now) })
	}
}

// setGranting updates the keys and the period with which grants are made.
func (t *tables) setGranting(e entry, now time.Time) error {
	switch e.key {
	case keyGrantKey:
		ring, err := decodeRing(e.key, e.value)
		if err != nil {
			return err
		}
		t.ring = &ring
	case keyPeriod:
		return load(e, func(rec *periodRecord) { t.period = periodRow{n: rec.Period, mod: e.mod, at: now} })
	}
	return nil
}

func load[T versioned](e entry, use func(*T)) error {
	rec, err := decodeEntry[T](e)
	if err != nil {
		return err
	}
	use(&rec)
	return nil
}

// remove removes one key from the tables.
func (t *tables) remove(key string, now time.Time) {
	table, id := splitKey(key)
	switch table {
	case tableDaemons:
		t.row(id).rec = nil
		t.logsChanged(id)
		t.refresh(id)
	case tableLive:
		d := t.row(id)
		if d.live != nil {
			d.heard = latest(d.heard, d.live.lastRenewal(now))
		}
		d.live, d.downAt = nil, now
		t.logsChanged(id)
		t.refresh(id)
	case tableSpace:
		d := t.row(id)
		d.reserved, d.spaceMod = 0, 0
		t.refresh(id)
	case tableLogs:
		t.removeLog(id)
	case tableWriters:
		if l := t.logs[id]; l != nil {
			l.writer, l.lost = nil, now
			t.logChanged(id)
			t.snapshotsChanged(volumeOfLogName(l.rec.Name))
		}
	case tableVolumes:
		t.removeVolume(id)
	case tableSnapshots:
		t.changeSnapshots(id, func(r *snapshotRow) { r.base = nil })
	case tableSnapshotChanges:
		t.changeSnapshots(id, func(r *snapshotRow) { r.changes = nil })
	case tableBlockSizes:
		if v := t.volumes[id]; v != nil {
			v.blockSize = 0
		}
	case tableSnapshotTasks:
		t.removeSnapshotTask(id)
	case tableClones:
		t.removeClone(id)
	case tableRetired:
		delete(t.retired, id)
	case tableStores:
		t.removeDisk(id)
	case tableCopies:
		t.removeCopies(id)
	case tableUnneeded:
		t.removeUnneeded(id)
	case tableTasks:
		t.removeTask(id)
	case tablePlanner:
		t.planner, t.plannerMod = newPlannerRecord(), 0
	case tableElection:
		delete(t.candidates, key)
	case tableServers:
		delete(t.servers, id)
	case tableCondemned:
		daemonID, replicaID, _ := strings.Cut(id, "/")
		delete(t.row(daemonID).condemned, replicaID)
		delete(t.condemned, replicaID)
		t.listTask(removalID(replicaID))
		t.refresh(daemonID)
	case tableEvents:
		t.journal.remove(id)
	case tableStopped:
		delete(t.stopped, id)
		t.daemonChanged(id)
	case tableOutages:
		t.outages.remove(key)
	}
}

// lastRenewal returns the latest time at which the daemon is known to have renewed its lease, given
// when the lease expired. It is only for display.
func (l *liveRow) lastRenewal(end time.Time) time.Time {
	return latest(l.rec.ReportedAt, end.Add(-time.Duration(l.rec.TTLSeconds)*time.Second))
}

// row returns the daemon's row, and creates it if necessary.
func (t *tables) row(id string) *daemonRow {
	d := t.daemons[id]
	if d == nil {
		d = &daemonRow{
			replicas:  make(map[string]string),
			learners:  make(map[string]string),
			work:      make(map[string]*taskRecord),
			condemned: make(map[string]condemnedRecord),
		}
		t.daemons[id] = d
	}
	return d
}

// refresh updates the indexes after a change of a daemon's row, and deletes the row if it is empty.
func (t *tables) refresh(id string) {
	t.daemonChanged(id)
	t.testedChanged(id)
	t.placeDisk(id)
	d := t.daemons[id]
	if d == nil {
		return // only its disk is on record
	}
	if d.live == nil && d.rec != nil && d.rec.DownSince.IsZero() {
		t.unmarked[id] = struct{}{}
	} else {
		delete(t.unmarked, id)
	}
	if d.live != nil && !d.reachable() {
		t.unreachable[id] = struct{}{}
	} else {
		delete(t.unreachable, id)
		d.tries.Store(0)
	}
	if d.rec == nil {
		t.index.Delete(id)
		if d.empty() {
			delete(t.daemons, id)
		}
		return
	}
	t.index.Put(d.placeable(id))
}

// placeable returns the daemon in placement's form.
func (d *daemonRow) placeable(id string) placement.Daemon {
	return placement.Daemon{
		ID: id, Labels: d.rec.Labels, Media: d.rec.Media, Transports: d.rec.Transports,
		FreeBytes: d.free(), CapacityBytes: d.rec.CapacityBytes,
		Up: d.reachable(), Unreachable: d.live != nil && !d.reachable(), Draining: d.rec.Draining,
		ReadOnly: d.live != nil && isReadOnly(d.live.rec.Health),
		Degraded: d.live != nil && isDegraded(d.live.rec.Health),
	}
}

// reachable says whether the daemon is up and writers can connect to it.
func (d *daemonRow) reachable() bool { return d.live != nil && !isUnreachable(d.live.rec.Health) }

func (t *tables) setLog(id string, rec *logRecord, mod int64) {
	l := t.logs[id]
	if l == nil {
		l = &logRow{}
		t.logs[id] = l
	} else {
		t.unlist(id, l.rec)
	}
	l.rec, l.mod = rec, mod
	t.names[rec.Name] = id
	for _, r := range rec.Replicas {
		d := t.row(r.DaemonID)
		d.replicas[r.ReplicaID] = id
		if r.State == ReplicaLearner {
			d.learners[r.ReplicaID] = id
		}
		t.daemonChanged(r.DaemonID)
	}
	t.logChanged(id)
}

func (t *tables) removeLog(id string) {
	if l := t.logs[id]; l != nil {
		t.unlist(id, l.rec)
		delete(t.logs, id)
		t.logChanged(id)
	}
}

// unlist removes a log's record from the indexes.
func (t *tables) unlist(id string, rec *logRecord) {
	if t.names[rec.Name] == id {
		delete(t.names, rec.Name)
	}
	for _, r := range rec.Replicas {
		d := t.row(r.DaemonID)
		delete(d.replicas, r.ReplicaID)
		delete(d.learners, r.ReplicaID)
		t.refresh(r.DaemonID)
	}
}

// inherit copies what only this server knows about the daemons into rebuilt tables.
func (t *tables) inherit(old *tables) {
	t.changes = old.changes
	t.inheritHistory(old.history)
	for id := range old.snapshotWaits {
		old.snapshotsChanged(id)
	}
	for _, c := range t.changes {
		c.forget(true)
	}
	if t.period.mod == old.period.mod {
		t.period.at = old.period.at
	}
	for id, d := range t.daemons {
		if o := old.daemons[id]; o != nil {
			d.heard = o.heard
			if d.live == nil {
				d.downAt, d.session = o.downAt, o.session
			}
			if d.live != nil && o.live != nil && d.live.mod == o.live.mod {
				d.live.at = o.live.at
			}
		}
	}
}

// reconcile compares a daemon's inventory with the logs and condemned replicas in etcd. missing
// lists the replicas that the daemon should have, but does not, or has with another log or size.
func (t *tables) reconcile(daemonID string, inventory []ReplicaSummary) (verdicts []ReplicaVerdict, missing []string) {
	d := t.daemons[daemonID]
	if d == nil {
		d = &daemonRow{}
	}
	kept := make(map[string]bool, len(inventory))
	for _, r := range inventory {
		v := t.verdict(d, r)
		kept[r.ReplicaID] = v.Verdict == VerdictKeep
		verdicts = append(verdicts, v)
	}
	for replicaID, logID := range d.replicas {
		if r := t.logs[logID].rec.replica(replicaID); r.State == ReplicaPresent && !kept[replicaID] {
			missing = append(missing, replicaID)
		}
	}
	slices.Sort(missing)
	return verdicts, missing
}

// verdict returns what the daemon must do with a replica. One that does not match its record in
// every respect is quarantined: both serving and removing it could be wrong.
func (t *tables) verdict(d *daemonRow, r ReplicaSummary) ReplicaVerdict {
	v := ReplicaVerdict{ReplicaID: r.ReplicaID, LogID: r.LogID, Verdict: VerdictQuarantine}
	if rec, ok := d.condemned[r.ReplicaID]; ok && rec.LogID == r.LogID {
		v.Verdict, v.SetVersion = VerdictRemove, rec.SetVersion
	} else if logID, ok := d.replicas[r.ReplicaID]; ok && logID == r.LogID && t.logs[logID].rec.ReplicaBytes == r.Bytes {
		v.Verdict = VerdictKeep
	}
	return v
}
