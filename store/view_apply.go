package store

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// set updates the tables with one key's value. Keys that the view does not show are ignored.
func (t *tables) set(e etcd.Entry, now time.Time) error {
	table, id := schema.SplitKey(e.Key)
	switch table {
	case schema.TableDaemons:
		return view.Load(e, func(rec *schema.DaemonRecord) {
			d := t.row(id)
			d.Rec, d.RecMod = rec, e.ModRevision
			t.publications.NoteDaemon(id)
			t.refresh(id)
			t.logsChanged(id)
		})
	case schema.TableLive:
		return view.Load(e, func(rec *schema.LiveRecord) {
			d := t.row(id)
			if d.Live == nil || d.Live.Lease != e.Lease {
				d.Session, d.UpAt = e.ModRevision, now
			}
			d.Live, d.DownAt = records.NewLiveRow(rec, e, now), time.Time{}
			t.refresh(id)
			t.logsChanged(id)
		})
	case schema.TableSpace:
		return view.Load(e, func(rec *schema.SpaceRecord) {
			d := t.row(id)
			d.Reserved, d.SpaceMod = rec.ReservedBytes, e.ModRevision
			t.refresh(id)
		})
	case schema.TableLogs:
		return view.Load(e, func(rec *schema.LogRecord) {
			t.setLog(id, rec, e.ModRevision)
			t.publications.NoteRoute(view.VolumeOfLogName(rec.Name))
		})
	case schema.TableWriters:
		return view.Load(e, func(rec *schema.WriterRecord) {
			if l := t.Logs[id]; l != nil {
				l.Writer = &view.WriterRow{Rec: rec, Mod: e.ModRevision, Lease: e.Lease}
				t.logChanged(id)
				t.Wake(view.VolumeOfLogName(l.Rec.Name))
			}
		})
	case schema.TableVolumes:
		return view.Load(e, func(rec *schema.VolumeRecord) {
			t.setVolume(id, rec, e.ModRevision)
			t.Volumes[id].Created = e.CreateRevision
			t.logChanged(rec.LogID)
			t.publications.NoteRoute(id)
		})
	case schema.TableLastRestore:
		t.RestoredAt = e.ModRevision
	case schema.TableLastRoster:
		t.RosterAt = e.ModRevision
	case schema.TableReconciled:
		return view.Load(e, func(rec *schema.ReconciledRecord) { t.volumeRow(id).Reconciled = rec })
	case schema.TableBlockSizes:
		return view.Load(e, func(rec *schema.BlockSizeRecord) { t.volumeRow(id).BlockSize = rec.Bytes })
	case schema.TableLimits:
		return view.Load(e, func(rec *schema.LimitsRecord) {
			t.volumeRow(id).Limits = rec.VolumeLimits
			t.Wake(id)
		})
	case schema.TablePolicies, schema.TableProtection:
		return t.protection.Set(table, id, e)
	case schema.TableQuotas:
		return view.Load(e, func(rec *schema.QuotaRecord) { t.quotas[holderOf(id)] = rec.QuotaAmount })
	case schema.TableGrowth:
		return view.Load(e, func(rec *schema.GrowthRecord) { t.growth[id] = *rec })
	case schema.TableVolumeReports:
		return view.Load(e, func(rec *schema.VolumeReportRecord) { t.setVolumeReport(id, &rec.VolumeReport, now) })
	case schema.TableSnapshots:
		return view.Load(e, func(rec *schema.SnapshotsRecord) {
			t.changeSnapshots(id, func(r *snapshotRow) { r.base = rec })
		})
	case schema.TableSnapshotChanges:
		return view.Load(e, func(rec *schema.SnapshotChangesRecord) {
			t.changeSnapshots(id, func(r *snapshotRow) { r.changes = rec })
		})
	case schema.TableSnapshotTasks:
		return view.Load(e, func(rec *schema.SnapshotTaskRecord) { t.setSnapshotTask(id, rec, e.CreateRevision) })
	case schema.TableClones:
		return view.Load(e, func(rec *schema.CloneRecord) { t.setClone(id, rec) })
	case schema.TableHosts:
		return view.Load(e, func(rec *schema.HostsRecord) {
			t.volumeRow(id).Hosts = rec
			t.publications.NoteRoute(id)
			t.Wake(id)
		})
	case schema.TableGateways:
		volumeID, _, _ := strings.Cut(id, "/")
		t.Wake(volumeID)
	case schema.TableRetired:
		return view.Load(e, func(rec *schema.RetiredRecord) { t.Retired[id] = rec })
	case schema.TableDisks, schema.TableDiskChanges, schema.TableCopies, schema.TableUnneeded:
		return t.copies.Set(table, id, e)
	case schema.TableTasks:
		return view.Load(e, func(rec *schema.TaskRecord) { t.setTask(id, rec, e.ModRevision) })
	case schema.TablePlanner:
		return view.Load(e, func(rec *schema.PlannerRecord) { t.setPlanner(rec, e.ModRevision) })
	case schema.TableElection:
		t.Candidates[e.Key] = view.Candidate{Name: string(e.Value), Since: e.ModRevision}
	case schema.TableServers:
		return view.Load(e, func(rec *schema.ServerRecord) { t.Servers[id] = rec.Level })
	case schema.TableCondemned:
		daemonID, replicaID, ok := strings.Cut(id, "/")
		if !ok {
			return fmt.Errorf("store: key %s names no replica", e.Key)
		}
		return view.Load(e, func(rec *schema.CondemnedRecord) {
			t.row(daemonID).Condemned[replicaID], t.condemned[replicaID] = *rec, daemonID
			t.listTask(removalID(replicaID))
			t.daemonChanged(daemonID)
		})
	case schema.TableCluster:
		return view.Load(e, func(rec *schema.ClusterRecord) {
			t.Generation, t.clusterSchema, t.clusterID = rec.Generation, rec.V, rec.ClusterID
			t.publications.NoteAllRoutes()
		})
	case schema.TableJournal:
		t.journal.set(id, e)
	case schema.TableJobs, schema.TableJobOwners, schema.TableJobQueues, schema.TableJobDeadlines, schema.TableJobAgents:
		return t.jobs.Set(table, id, e, now)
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
		_ = view.Load(e, func(rec *schema.StoppedRecord) { t.stopped[id] = rec.Incarnation })
	case schema.TableMaintenance:
		_ = view.Load(e, func(rec *schema.MaintenanceRecord) {
			t.Maintenance[id] = view.MaintenanceRow{Until: rec.Until, Mod: e.ModRevision}
		})
		t.maintenanceChanged(id)
	case schema.TableOutages:
		_ = view.Load(e, func(rec *schema.OutageRecord) { t.outages.set(e.Key, rec, e.ModRevision) })
	case schema.TableTransfers:
		_ = view.Load(e, func(rec *schema.TransferRecord) { t.setTransfer(id, rec, e.CreateRevision) })
	case schema.TableProxies:
		_ = view.Load(e, func(rec *schema.ProxyRecord) { t.publications.SetProxy(id, rec, e.Lease) })
		t.daemonChanged(id)
	case schema.TableActivity:
		_ = view.Load(e, func(rec *schema.ActivityRecord) { t.addActivity(rec, now) })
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
		t.Ring = &ring
	case schema.KeyPeriod:
		return view.Load(e, func(rec *schema.PeriodRecord) {
			t.Period = view.PeriodRow{N: rec.Period, Mod: e.ModRevision, At: now}
		})
	}
	return nil
}

// remove removes one key from the tables.
func (t *tables) remove(key string, now time.Time) {
	table, id := schema.SplitKey(key)
	switch table {
	case schema.TableDaemons:
		t.row(id).Rec = nil
		t.publications.NoteDaemon(id)
		t.logsChanged(id)
		t.refresh(id)
	case schema.TableLive:
		d := t.row(id)
		if d.Live != nil {
			d.LastHeartbeat = view.Latest(d.LastHeartbeat, d.Live.LastRenewal(now))
		}
		d.Live, d.DownAt = nil, now
		t.logsChanged(id)
		t.refresh(id)
	case schema.TableSpace:
		d := t.row(id)
		d.Reserved, d.SpaceMod = 0, 0
		t.refresh(id)
	case schema.TableLogs:
		t.removeLog(id)
	case schema.TableWriters:
		if l := t.Logs[id]; l != nil {
			l.Writer, l.Lost = nil, now
			t.logChanged(id)
			t.Wake(view.VolumeOfLogName(l.Rec.Name))
		}
	case schema.TableVolumes:
		t.removeVolume(id)
	case schema.TableSnapshots:
		t.changeSnapshots(id, func(r *snapshotRow) { r.base = nil })
	case schema.TableSnapshotChanges:
		t.changeSnapshots(id, func(r *snapshotRow) { r.changes = nil })
	case schema.TableBlockSizes:
		if v := t.Volumes[id]; v != nil {
			v.BlockSize = 0
		}
	case schema.TablePolicies, schema.TableProtection:
		t.protection.Remove(table, id)
	case schema.TableQuotas:
		delete(t.quotas, holderOf(id))
	case schema.TableGrowth:
		delete(t.growth, id)
	case schema.TableSnapshotTasks:
		t.removeSnapshotTask(id)
	case schema.TableClones:
		t.removeClone(id)
	case schema.TableRetired:
		delete(t.Retired, id)
	case schema.TableDisks, schema.TableDiskChanges, schema.TableCopies, schema.TableUnneeded:
		t.copies.Remove(table, id)
	case schema.TableTasks:
		t.removeTask(id)
	case schema.TablePlanner:
		t.setPlanner(view.NewPlannerRecord(), 0)
	case schema.TableElection:
		delete(t.Candidates, key)
	case schema.TableServers:
		delete(t.Servers, id)
	case schema.TableCondemned:
		daemonID, replicaID, _ := strings.Cut(id, "/")
		delete(t.row(daemonID).Condemned, replicaID)
		delete(t.condemned, replicaID)
		t.listTask(removalID(replicaID))
		t.refresh(daemonID)
	case schema.TableJobs, schema.TableJobOwners, schema.TableJobQueues, schema.TableJobDeadlines, schema.TableJobAgents:
		t.jobs.Remove(table, id, now)
	case schema.TableJournal:
		t.journal.remove(id)
	case schema.TableStopped:
		delete(t.stopped, id)
		t.daemonChanged(id)
	case schema.TableMaintenance:
		delete(t.Maintenance, id)
		t.maintenanceChanged(id)
	case schema.TableOutages:
		t.outages.remove(key)
	case schema.TableTransfers:
		t.removeTransfer(id)
	case schema.TableProxies:
		t.publications.SetProxy(id, nil, 0)
		t.daemonChanged(id)
	}
}

// row returns the daemon's row, and creates it if necessary.
func (t *tables) row(id string) *view.DaemonRow {
	d := t.Daemons[id]
	if d == nil {
		d = &view.DaemonRow{
			Replicas:  make(map[string]string),
			Learners:  make(map[string]string),
			Work:      make(map[string]*schema.TaskRecord),
			Condemned: make(map[string]schema.CondemnedRecord),
		}
		t.Daemons[id] = d
	}
	return d
}

// refresh updates the indexes after a change of a daemon's row, and deletes the row if it is empty.
func (t *tables) refresh(id string) {
	t.daemonChanged(id)
	t.copies.PlaceDisksOf(id)
	d := t.Daemons[id]
	if d == nil {
		return // only its disk is registered
	}
	if d.Live == nil && d.Rec != nil && d.Rec.DownSince.IsZero() {
		t.unmarked[id] = struct{}{}
	} else {
		delete(t.unmarked, id)
	}
	if d.Live != nil && !d.Reachable() {
		t.unreachable[id] = struct{}{}
	} else {
		delete(t.unreachable, id)
		d.Tries.Store(0)
	}
	if d.Rec == nil {
		t.index.Delete(id)
		if d.Empty() {
			delete(t.Daemons, id)
		}
		return
	}
	t.index.Put(t.placeable(id, d))
}

// placeable returns the daemon in placement's form.
func (t *tables) placeable(id string, d *view.DaemonRow) placement.Daemon {
	return placement.Daemon{
		ID: id, Labels: d.Rec.Labels, Media: d.Rec.Media, Transports: d.Rec.Transports,
		FreeBytes: d.Free(), CapacityBytes: d.Rec.CapacityBytes,
		Up: d.Reachable(), Unreachable: d.Live != nil && !d.Reachable(), Draining: d.Rec.Draining,
		Avoided:  t.InMaintenance(id),
		ReadOnly: d.Live != nil && view.IsReadOnly(d.Live.Rec.Health),
		Degraded: d.Live != nil && isDegraded(d.Live.Rec.Health),
	}
}

func (t *tables) setLog(id string, rec *schema.LogRecord, mod int64) {
	l := t.Logs[id]
	if l == nil {
		l = &view.LogRow{}
		t.Logs[id] = l
	} else {
		t.unlist(id, l.Rec)
	}
	l.Rec, l.Mod = rec, mod
	t.names[rec.Name] = id
	for _, r := range rec.Replicas {
		d := t.row(r.DaemonID)
		d.Replicas[r.ReplicaID] = id
		if r.State == ReplicaLearner {
			d.Learners[r.ReplicaID] = id
		}
		t.refresh(r.DaemonID)
	}
	t.logChanged(id)
}

func (t *tables) removeLog(id string) {
	if l := t.Logs[id]; l != nil {
		t.unlist(id, l.Rec)
		delete(t.Logs, id)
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
		delete(d.Replicas, r.ReplicaID)
		delete(d.Learners, r.ReplicaID)
		t.refresh(r.DaemonID)
	}
}

// inherit copies what only this server knows about the daemons into rebuilt tables.
func (t *tables) inherit(old *tables) {
	t.changes = old.changes
	t.inheritHistory(old.history)
	t.copies.InheritFailures(old.copies)
	for id := range old.Waits {
		old.Wake(id)
	}
	for _, c := range t.changes {
		c.forget(true)
	}
	if t.Period.Mod == old.Period.Mod {
		t.Period.At = old.Period.At
	}
	for id, d := range t.Daemons {
		if o := old.Daemons[id]; o != nil {
			d.LastHeartbeat = o.LastHeartbeat
			if d.Live == nil {
				d.DownAt, d.Session = o.DownAt, o.Session
			}
			if d.Live != nil && o.Live != nil && d.Live.Mod == o.Live.Mod {
				d.Live.At = o.Live.At
			}
		}
	}
}

// reconcile compares a daemon's inventory with the logs and condemned replicas in etcd. missing
// lists the replicas that the daemon should have, but does not, or has with another log or size.
func (t *tables) reconcile(daemonID string, inventory []ReplicaSummary) (verdicts []ReplicaVerdict, missing []string) {
	d := t.Daemons[daemonID]
	if d == nil {
		d = &view.DaemonRow{}
	}
	kept := make(map[string]bool, len(inventory))
	for _, r := range inventory {
		v := t.verdict(d, r)
		kept[r.ReplicaID] = v.Verdict == VerdictKeep
		verdicts = append(verdicts, v)
	}
	for replicaID, logID := range d.Replicas {
		if r := t.Logs[logID].Rec.Replica(replicaID); r.State == ReplicaPresent && !kept[replicaID] {
			missing = append(missing, replicaID)
		}
	}
	slices.Sort(missing)
	return verdicts, missing
}

// verdict returns what the daemon must do with a replica. One that does not match its record in
// every respect is quarantined: both serving and removing it could be wrong.
func (t *tables) verdict(d *view.DaemonRow, r ReplicaSummary) ReplicaVerdict {
	v := ReplicaVerdict{ReplicaID: r.ReplicaID, LogID: r.LogID, Verdict: VerdictQuarantine}
	if rec, ok := d.Condemned[r.ReplicaID]; ok && rec.LogID == r.LogID {
		v.Verdict, v.SetVersion = VerdictRemove, rec.SetVersion
	} else if logID, ok := d.Replicas[r.ReplicaID]; ok && logID == r.LogID &&
		t.Logs[logID].Rec.ReplicaBytes == r.Bytes {
		v.Verdict = VerdictKeep
	}
	return v
}
