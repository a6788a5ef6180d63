package store

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// availabilityChange says which of a daemon's replicas have become available or unavailable by a
// change of its live record. Most changes affect none.
type availabilityChange struct {
	all      bool     // the daemon went up or down
	replicas []string // these replicas became missing or suspect, or recovered
	disk     bool     // the copies on its disk became available or unavailable
}

// take adds the effect of a key's change.
func (t *availabilityChange) take(ch *clientv3.Event) {
	switch table, _ := schema.SplitKey(string(ch.Kv.Key)); table {
	case schema.TableLive:
	case schema.TableDaemons, schema.TableDisks:
		t.disk = t.disk || decodeDiskAvailability(ch.PrevKv) != decodeDiskAvailability(ch.Kv)
		return
	default:
		return
	}
	before, was := decodeReplicaAvailability(ch.PrevKv)
	now, is := decodeReplicaAvailability(ch.Kv)
	if !was || !is || view.IsUnreachable(before.Health) != view.IsUnreachable(now.Health) {
		t.all = true
		return
	}
	t.replicas = append(view.Without(before.Missing, now.Missing), view.Without(now.Missing, before.Missing)...)
}

// diskAvailability has the fields of a daemon's record, or of its disk's, that determine the state
// of the copies on the disk.
type diskAvailability struct {
	Draining    bool   `json:"draining"`
	DiskID      string `json:"disk_id"`
	Error       string `json:"error"`
	Incarnation uint64 `json:"incarnation"`
}

func decodeDiskAvailability(kv *mvccpb.KeyValue) (u diskAvailability) {
	if kv != nil {
		_ = json.Unmarshal(kv.Value, &u) // a deleted key has no value
	}
	return u
}

// replicaAvailability has the fields of a live record that determine whether the daemon's replicas
// are complete.
type replicaAvailability struct {
	Health   Health   `json:"health"`
	Missing  []string `json:"missing"` // and suspect ones
	Replicas []struct {
		ID      string `json:"replica_id"`
		Suspect bool   `json:"suspect"`
	} `json:"replicas"`
}

// decodeReplicaAvailability decodes these fields. It returns false if there is no live record, or
// if its previous version was compacted.
func decodeReplicaAvailability(kv *mvccpb.KeyValue) (f replicaAvailability, ok bool) {
	if kv == nil || len(kv.Value) == 0 {
		return f, false
	}
	err := json.Unmarshal(kv.Value, &f) // the version is known, or the view would have stopped
	for _, r := range f.Replicas {
		if r.Suspect {
			f.Missing = append(f.Missing, r.ID)
		}
	}
	return f, err == nil
}

// affectedBy returns the logs and volumes whose state may have changed with the daemon, and the
// removals whose state depends on it. A replica that has left the daemon since has its own event.
func (v *View) affectedBy(daemonID string, t availabilityChange) []subject {
	if !t.all && !t.disk && len(t.replicas) == 0 {
		return nil
	}
	v.core.RLock()
	defer v.core.RUnlock()
	d := v.t.Daemons[daemonID]
	if d == nil {
		return nil
	}
	var out []subject
	for _, id := range slices.Sorted(maps.Keys(d.Replicas)) {
		if _, learner := d.Learners[id]; !learner && (t.all || slices.Contains(t.replicas, id)) {
			// a learner is not in the replica set
			out = append(out, subject{kind: EventLog, id: d.Replicas[id]})
		}
	}
	if t.all {
		for _, id := range slices.Sorted(maps.Keys(d.Condemned)) {
			out = append(out, subject{kind: EventOperator, id: removalID(id), on: daemonID})
		}
	}
	if t.all || t.disk {
		for _, id := range v.t.copies.VolumeIDsOfDaemon(daemonID) {
			if vol := v.t.Volumes[id]; vol != nil && vol.Rec != nil {
				// skip volumes that were deleted before their clones
				out = append(out, subject{kind: EventVolume, id: id})
			}
		}
	}
	return out
}

// sendWithEffects sends an event and then those that follow from it, each with the object's present
// state. Only then is the revision complete.
func (s *Store) sendWithEffects(ctx context.Context, ev *Event, c chan<- Event) error {
	if err := s.reach(ctx, ev.Revision); err != nil {
		return err
	}
	follow, done := s.view.affectedBy(ev.ID, ev.availability), ev.Resume
	if len(follow) > 0 {
		ev.Resume = ev.Revision - 1
	}
	if err := s.send(ctx, ev, c); err != nil {
		return err
	}
	for i, sub := range follow {
		next := Event{Revision: ev.Revision, Resume: ev.Revision - 1, Kind: sub.kind, ID: sub.id, on: sub.on}
		if i == len(follow)-1 {
			next.Resume = done
		}
		if err := s.send(ctx, &next, c); err != nil {
			return err
		}
	}
	return nil
}

// reach waits until the view shows the revision.
func (s *Store) reach(ctx context.Context, rev int64) error {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	return s.view.WaitRevision(ctx, rev)
}

func (s *Store) send(ctx context.Context, ev *Event, c chan<- Event) error {
	s.view.complete(ev)
	select {
	case c <- *ev:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// complete adds the object's present state to the event.
func (v *View) complete(ev *Event) {
	switch ev.Kind {
	case EventDaemon:
		d, ok := v.Daemon(ev.ID)
		if ev.Deleted = !ok; ok {
			ev.Daemon = &d
		}
	case EventLog:
		l, ok := v.Log(ev.ID)
		if ev.Deleted = !ok; ok {
			ev.Log = &l
		}
	case EventVolume:
		vol, ok := v.Volume(ev.ID)
		if ev.Deleted = !ok; ok {
			ev.Volume = &vol
		}
	case EventJob:
		job, ok := v.Job(ev.ID)
		if ev.Deleted = !ok; ok {
			ev.Job = &job
		}
	case EventOperator:
		o, ok := v.operator(ev.ID, ev.on)
		if ev.Deleted = !ok; ok {
			ev.Operator = &o
		}
	}
}
