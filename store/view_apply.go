package store

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/placement"
)

// set updates the tables with one key's value. Keys that the view does not show are ignored.
func (t *tables) set(e etcd.Entry, now time.Time) error {
	table, id := schema.SplitKey(e.Key)
	switch table {
	case schema.TableDaemons:
		return load(e, func(rec *schema.DaemonRecord) {
			d := t.row(id)
			d.rec, d.recMod = rec, e.ModRevision
			t.refresh(id)
			t.logsChanged(id)
		})
	case schema.TableLive:
		return load(e, func(rec *schema.LiveRecord) {
			d := t.row(id)
			if d.live == nil || d.live.lease != e.Lease {
				d.session, d.upAt = e.ModRevision, now
			}
			d.live, d.downAt = newLiveRow(rec, e, now), time.Time{}
			t.refresh(id)
			t.logsChanged(id)
		})
	case schema.TableSpace:
		return load(e, func(rec *schema.SpaceRecord) {
			d := t.row(id)
			d.reserved, d.spaceMod = rec.ReservedBytes, e.ModRevision
			t.refresh(id)
		})
	case schema.TableLogs:
		return loadGuarded(t, e, func(rec *schema.LogRecord) {
			t.setLog(id, rec, e.ModRevision)
			t.noteRoute(volumeOfLogName(rec.Name))
		})
	case schema.TableWriters:
		return load(e, func(rec *schema.WriterRecord) {
			if l := t.logs[id]; l != nil {
				l.writer = &writerRow{rec: rec, mod: e.ModRevision, lease: e.Lease}
				t.logChanged(id)
				t.snapshotsChanged(volumeOfLogName(l.rec.Name))
			}
		})
	case schema.TableVolumes:
		return loadGuarded(t, e, func(rec *schema.VolumeRecord) {
			t.setVolume(id, rec, e.ModRevision)
			t.volumes[id].created = e.CreateRevision
			t.logChanged(rec.LogID)
			t.noteRoute(id)
		})
	case schema.TableLastRestore:
		t.restoredAt = e.ModRevision
	case schema.TableReconciled:
		return load(e, func(rec *schema.ReconciledRecord) { t.volumeRow(id).reconciled = rec })
	case schema.TableBlockSizes:
		return load(e, func(rec *schema.BlockSizeRecord) { t.volumeRow(id).blockSize = rec.Bytes })
	case schema.TableLimits:
		return load(e, func(rec *schema.LimitsRecord) {
			t.volumeRow(id).limits = rec.VolumeLimits
			t.snapshotsChanged(id)
		})
	case schema.TableQuotas:
		return load(e, func(rec *schema.QuotaRecord) { t.quotas[holderOf(id)] = rec.QuotaAmount })
	case schema.TableGrowth:
		return load(e, func(rec *schema.GrowthRecord) { t.growth[id] = *rec })
	case schema.TableVolumeReports:
		return load(e, func(rec *schema.VolumeReportRecord) { t.setVolumeReport(id, &rec.VolumeReport, now) })
	case schema.TableSnapshots:
		return loadGuarded(t, e, func(rec *schema.SnapshotsRecord) { t.changeSnapshots(id, func(r *snapshotRow) { r.base = rec }) })
	case schema.TableSnapshotChanges:
		return load(e, func(rec *schema.SnapshotChangesRecord) {
			t.changeSnapshots(id, func(r *snapshotRow) { r.changes = rec })
		})
	case schema.TableSnapshotTasks:
		return load(e, func(rec *schema.SnapshotTaskRecord) { t.setSnapshotTask(id, rec, e.CreateRevision) })
	case schema.TableClones:
		return loadGuarded(t, e, func(rec *schema.CloneRecord) { t.setClone(id, rec) })
	case schema.TableHosts:
		return loadGuarded(t, e, func(rec *schema.HostsRecord) {
			t.volumeRow(id).hosts = rec
			t.noteRoute(id)
			t.snapshotsChanged(id)
		})
	case schema.TableGateways:
		volumeID, _, _ := strings.Cut(id, "/")
		t.snapshotsChanged(volumeID)
	case schema.TableRetired:
		return loadGuarded(t, e, func(rec *schema.RetiredRecord) { t.retired[id] = rec })
	case schema.TableDisks:
		return load(e, func(rec *schema.DiskRecord) {
			t.changeReport(id, func(r *storedReport) { r.base, r.baseMod = rec, e.ModRevision })
		})
	case schema.TableDiskChanges:
		return load(e, func(rec *schema.DiskChangesRecord) {
			t.changeReport(id, func(r *storedReport) { r.changes, r.changesMod = rec, e.ModRevision })
		})
	case schema.TableCopies:
		return loadGuarded(t, e, func(rec *schema.CopySetRecord) { t.setCopies(id, rec, e.ModRevision) })
	case schema.TableUnneeded:
		return load(e, func(rec *schema.UnneededRecord) { t.setUnneeded(id, rec.DiskID, e.ModRevision) })
	case schema.TableTasks:
		return load(e, func(rec *schema.TaskRecord) { t.setTask(id, rec, e.ModRevision) })
	case schema.TablePlanner:
		return load(e, func(rec *schema.PlannerRecord) { t.setPlanner(rec, e.ModRevision) })
	case schema.TableElection:
		t.candidates[e.Key] = candidate{name: string(e.Value), since: e.ModRevision}
	case schema.TableServers:
		return load(e, func(rec *schema.ServerRecord) { t.servers[id] = rec.Level })
	case schema.TableCondemned:
		daemonID, replicaID, ok := strings.Cut(id, "/")
		if !ok {
			return fmt.Errorf("store: key %s names no replica", e.Key)
		}
		return load(e, func(rec *schema.CondemnedRecord) {
			t.row(daemonID).condemned[replicaID], t.condemned[replicaID] = *rec, daemonID
			t.listTask(removalID(replicaID))
			t.daemonChanged(daemonID)
		})
	case schema.TableCluster:
		return load(e, func(rec *schema.ClusterRecord) {
			t.generation, t.schema.cluster, t.schema.mod = rec.Generation, rec, e.ModRevision
			t.noteAllRoutes()
		})
	case schema.TableJournal:
		t.journal.set(id, e)
	case schema.TableJobs, schema.TableJobOwners, schema.TableJobQueues, schema.TableJobDeadlines, schema.TableJobAgents:
		return t.setJobKey(table, id, e, now)
	case schema.TableKeys:
		return t.setGranting(e, now)
	default:
		t.setInformational(table, id, e, now)
	}
	return nil
}

// setInformational updates the records that are only for display, or that expire. It skips a value that can't be
// decoded, so that the view keeps working.
func (t *tables) setInformational(table, id string, e etcd.Entry, now time.Time) {
	switch table {
	case schema.TableStopped:
		_ = load(e, func(rec *schema.StoppedRecord) { t.stopped[id] = rec.Incarnation })
	case schema.TableMaintenance:
		_ = load(e, func(rec *schema.MaintenanceRecord) { t.maintenance[id] = maintenanceRow{rec.Until, e.ModRevision} })
		t.maintenanceChanged(id)
	case schema.TableOutages:
		_ = load(e, func(rec *schema.OutageRecord) { t.outages.set(e.Key, rec, e.ModRevision) })
	case schema.TableTransfers:
		_ = load(e, func(rec *schema.TransferRecord) { t.setTransfer(id, rec, e.CreateRevision) })
	case schema.TableProxies:
		_ = load(e, func(rec *schema.ProxyRecord) { t.proxies.Set(id, proxyRow{rec.Proxy, e.Lease}) })
		t.noteProxies()
	case schema.TableActivity:
		_ = load(e, func(rec *schema.ActivityRecord) { t.addActivity(rec, now) })
	}
}

// setGranting updates the keys and the period with which grants are made.
func (t *tables) setGranting(e etcd.Entry, now time.Time) error {
	switch e.Key {
	case schema.KeyGrantKeys:
		ring, err := schema.DecodeKeyRing(e.Key, e.Value)
		if err != nil {
			return err
		}
		t.ring = &ring
	case schema.KeyPeriod:
		return load(e, func(rec *schema.PeriodRecord) { t.period = periodRow{n: rec.Period, mod: e.ModRevision, at: now} })
	}
	return nil
}

func load[T schema.Record](e etcd.Entry, use func(*T)) error {
	rec, err := txn.Decode[T](e)
	if err != nil {
		return err
	}
	use(&rec)
	return nil
}

// remove removes one key from the tables.
func (t *tables) remove(key string, now time.Time) {
	table, id := schema.SplitKey(key)
	switch table {
	case schema.TableDaemons:
		t.row(id).rec = nil
		t.logsChanged(id)
		t.refresh(id)
	case schema.TableLive:
		d := t.row(id)
		if d.live != nil {
			d.lastHeartbeat = latest(d.lastHeartbeat, d.live.lastRenewal(now))
		}
		d.live, d.downAt = nil, now
		t.logsChanged(id)
		t.refresh(id)
	case schema.TableSpace:
		d := t.row(id)
		d.reserved, d.spaceMod = 0, 0
		t.refresh(id)
	case schema.TableLogs:
		t.removeLog(id)
	case schema.TableWriters:
		if l := t.logs[id]; l != nil {
			l.writer, l.lost = nil, now
			t.logChanged(id)
			t.snapshotsChanged(volumeOfLogName(l.rec.Name))
		}
	case schema.TableVolumes:
		t.removeVolume(id)
	case schema.TableSnapshots:
		t.changeSnapshots(id, func(r *snapshotRow) { r.base = nil })
	case schema.TableSnapshotChanges:
		t.changeSnapshots(id, func(r *snapshotRow) { r.changes = nil })
	case schema.TableBlockSizes:
		if v := t.volumes[id]; v != nil {
			v.blockSize = 0
		}
	case schema.TableQuotas:
		delete(t.quotas, holderOf(id))
	case schema.TableGrowth:
		delete(t.growth, id)
	case schema.TableSnapshotTasks:
		t.removeSnapshotTask(id)
	case schema.TableClones:
		t.removeClone(id)
	case schema.TableRetired:
		delete(t.retired, id)
	case schema.TableDisks:
		t.changeReport(id, func(r *storedReport) { r.base = nil })
	case schema.TableDiskChanges:
		t.changeReport(id, func(r *storedReport) { r.changes = nil })
	case schema.TableCopies:
		t.removeCopies(id)
	case schema.TableUnneeded:
		t.removeUnneeded(id)
	case schema.TableTasks:
		t.removeTask(id)
	case schema.TablePlanner:
		t.setPlanner(newPlannerRecord(), 0)
	case schema.TableElection:
		delete(t.candidates, key)
	case schema.TableServers:
		delete(t.servers, id)
	case schema.TableCondemned:
		daemonID, replicaID, _ := strings.Cut(id, "/")
		delete(t.row(daemonID).condemned, replicaID)
		delete(t.condemned, replicaID)
		t.listTask(removalID(replicaID))
		t.refresh(daemonID)
	case schema.TableJobs, schema.TableJobOwners, schema.TableJobQueues, schema.TableJobDeadlines, schema.TableJobAgents:
		t.removeJobKey(table, id, now)
	case schema.TableJournal:
		t.journal.remove(id)
	case schema.TableStopped:
		delete(t.stopped, id)
		t.daemonChanged(id)
	case schema.TableMaintenance:
		delete(t.maintenance, id)
		t.maintenanceChanged(id)
	case schema.TableOutages:
		t.outages.remove(key)
	case schema.TableTransfers:
		t.removeTransfer(id)
	case schema.TableProxies:
		t.proxies.Delete(id)
		t.noteProxies()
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
			work:      make(map[string]*schema.TaskRecord),
			condemned: make(map[string]schema.CondemnedRecord),
		}
		t.daemons[id] = d
	}
	return d
}

// refresh updates the indexes after a change of a daemon's row, and deletes the row if it is empty.
func (t *tables) refresh(id string) {
	t.daemonChanged(id)
	t.probedChanged(id)
	for _, name := range t.disksOf[id] {
		t.placeDisk(name)
	}
	d := t.daemons[id]
	if d == nil {
		return // only its disk is registered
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
	t.index.Put(t.placeable(id, d))
}

// placeable returns the daemon in placement's form.
func (t *tables) placeable(id string, d *daemonRow) placement.Daemon {
	return placement.Daemon{
		ID: id, Labels: d.rec.Labels, Media: d.rec.Media, Transports: d.rec.Transports,
		FreeBytes: d.free(), CapacityBytes: d.rec.CapacityBytes,
		Up: d.reachable(), Unreachable: d.live != nil && !d.reachable(), Draining: d.rec.Draining, Avoided: t.inMaintenance(id),
		ReadOnly: d.live != nil && isReadOnly(d.live.rec.Health),
		Degraded: d.live != nil && isDegraded(d.live.rec.Health),
	}
}

// reachable says whether the daemon is up and writers can connect to it.
func (d *daemonRow) reachable() bool { return d.live != nil && !isUnreachable(d.live.rec.Health) }

func (t *tables) setLog(id string, rec *schema.LogRecord, mod int64) {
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
		t.refresh(r.DaemonID)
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
func (t *tables) unlist(id string, rec *schema.LogRecord) {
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
	t.inheritFailures(old)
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
			d.lastHeartbeat = o.lastHeartbeat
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
		if r := t.logs[logID].rec.Replica(replicaID); r.State == ReplicaPresent && !kept[replicaID] {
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
