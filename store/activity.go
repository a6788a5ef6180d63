package store

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/store/history"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// A writer reports its appends, and a gateway also its guest's requests, to the server that renews
// its lease. Each server aggregates these reports and writes them to etcd once per history step.
// Every server's view then adds them to its history.

// maxShared limits the number of logs in one record. The reports of the other logs keep
// accumulating, and are written first the next time.
const maxShared = 2048

// activity has the reports that this server has not written yet, by log ID.
type activity struct {
	mu   sync.Mutex
	logs map[string]*pendingActivity
}

type pendingActivity struct {
	history.Activity
	from, to time.Time
	guest    pendingGuest
}

func (s *Store) noteActivity(w *WriterRef) {
	if w.Activity.Appends == 0 && w.Guest.During == 0 {
		return
	}
	s.view.core.RLock()
	id, table := s.view.t.idOf(w.Log), s.view.t.history
	s.view.core.RUnlock()
	now := time.Now()
	if w.Guest.During > 0 {
		table.SetNewest(id, now, w.Guest)
	}
	s.activity.add(id, w.Activity, w.Guest, now)
}

func (a *activity) add(logID string, more history.Activity, guest history.GuestActivity, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	h := a.logs[logID]
	if h == nil {
		if len(a.logs) >= history.MaxLogs {
			return
		}
		if a.logs == nil {
			a.logs = make(map[string]*pendingActivity)
		}
		h = &pendingActivity{from: now.Add(-max(more.During, guest.During))}
		a.logs[logID] = h
	}
	h.Appends, h.Bytes, h.Took, h.to = h.Appends+more.Appends, h.Bytes+more.Bytes, h.Took+more.Took, now
	h.guest.add(guest)
}

// take removes the oldest reports, and returns them as a record.
func (a *activity) take(now time.Time) schema.ActivityRecord {
	a.mu.Lock()
	defer a.mu.Unlock()
	ids := slices.SortedFunc(maps.Keys(a.logs), func(x, y string) int { return a.logs[x].from.Compare(a.logs[y].from) })
	rec := schema.ActivityRecord{Header: schema.NewHeader(), Logs: map[string][5]int64{}, Guests: map[string][10]int64{}}
	for _, id := range ids[:min(len(ids), maxShared)] {
		h := a.logs[id]
		if h.Appends > 0 {
			began, ended := now.Sub(h.from).Milliseconds(), now.Sub(h.to).Milliseconds()
			rec.Logs[id] = [5]int64{int64(h.Appends), int64(h.Bytes), h.Took.Microseconds(), began, ended}
		}
		if h.guest.During > 0 {
			rec.Guests[id] = h.guest.encode(now.Sub(h.to))
		}
		delete(a.logs, id)
	}
	return rec
}

// shareActivity writes the reports once a step, if there are any, until ctx ends.
func (s *Store) shareActivity(ctx context.Context) error {
	t := time.NewTicker(s.opts.HistoryStep)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.C:
		}
		if rec := s.activity.take(time.Now()); len(rec.Logs)+len(rec.Guests) > 0 {
			if err := s.writeActivity(ctx, rec); err != nil {
				s.log.Debug("the writers' activity was not recorded; the history has a gap", "error", err)
			}
		}
		s.view.core.RLock()
		s.view.t.history.AddSpace(time.Now(), s.view.t.spaceSample())
		s.view.t.history.Expire(time.Now(), func(id string) bool { return s.view.t.Logs[id] != nil })
		s.view.core.RUnlock()
	}
}

// activityTTL is how long the last record of a server stays in etcd at least.
const activityTTL = 10 * time.Minute

func (s *Store) writeActivity(ctx context.Context, rec schema.ActivityRecord) error {
	tx := s.db.Begin()
	tx.PutShared(schema.PrefixActivity+s.opts.ServerName, rec, s.activityLease)
	return tx.Commit(ctx)
}

// addActivity adds a record from a watch event. A record that is read during a rebuild of the view
// is skipped, because it is old and may have been added before.
func (t *tables) addActivity(rec *schema.ActivityRecord, now time.Time) {
	if t.history == nil {
		return
	}
	for id, n := range rec.Guests {
		t.addGuest(id, n, now)
	}
	for id, n := range rec.Logs {
		t.history.Add(id, now.Add(-time.Duration(n[4])*time.Millisecond), history.Activity{
			Appends: uint64(n[0]), Bytes: uint64(n[1]), Took: time.Duration(n[2]) * time.Microsecond, During: time.Duration(n[3]-n[4]) * time.Millisecond,
		})
	}
}

// addLag adds a volume's last report to the history.
func (t *tables) addLag(v *view.VolumeRow, at time.Time) {
	if t.history != nil && v.Rec != nil && v.Report != nil {
		t.history.AddLag(v.Rec.LogID, at, v.Report.Lag())
		t.history.AddUsed(v.Rec.LogID, at, v.Report.UsedBytes)
	}
}

// spaceSample is the part of [Store.Space] that the history keeps, for the volumes in any store.
func (t *tables) spaceSample() (s history.Space) {
	s.DisksSize, s.DisksUsed = t.copies.Usage()
	for _, v := range t.Volumes {
		if v.Rec == nil {
			continue
		}
		if s.VolumesSize += v.Rec.SizeBytes; v.Report != nil {
			s.VolumesUsed, s.VolumesStored = s.VolumesUsed+v.Report.UsedBytes, s.VolumesStored+v.Report.StoredBytes
		}
	}
	return s
}

// inheritHistory continues the history with rebuilt tables.
func (t *tables) inheritHistory(h *history.Table) {
	t.history = h
	now := time.Now()
	for _, v := range t.Volumes {
		if v.Report != nil {
			t.addLag(v, now.Add(-max(0, now.Sub(v.Report.At))))
		}
	}
}

// History returns the last steps of some logs together, by their IDs, and the time between two
// points.
func (v *View) History(logIDs []string, steps int) ([]history.Point, time.Duration) {
	v.core.RLock()
	h := v.t.history
	v.core.RUnlock()
	return h.Series(logIDs, time.Now(), steps), h.Step()
}

// ClusterHistory is History for the whole cluster, with its space.
func (v *View) ClusterHistory(steps int) ([]history.Point, time.Duration) {
	v.core.RLock()
	h := v.t.history
	v.core.RUnlock()
	return h.ClusterSeries(v.LogIDs(""), time.Now(), steps), h.Step()
}

// LogIDs returns the IDs of the logs that have a replica on a daemon, or of all logs for "".
func (v *View) LogIDs(daemonID string) []string {
	v.core.RLock()
	defer v.core.RUnlock()
	if daemonID == "" {
		return slices.Collect(maps.Keys(v.t.Logs))
	}
	if d := v.t.Daemons[daemonID]; d != nil {
		return slices.Collect(maps.Values(d.Replicas))
	}
	return nil
}
