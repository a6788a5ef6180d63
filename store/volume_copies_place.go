package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/placement"
)

// NoDiskError says why there is no place for copies of a volume. It wraps a placement.NoPlacementError.
type NoDiskError struct {
	Disks  []string // the daemons that offer a disk
	CutOff []string // those whose disks others can't reach
	Err    *placement.NoPlacementError
}

func (e *NoDiskError) Error() string {
	const wanted = "a volume on the cluster's own disks has two copies on different hosts"
	switch {
	case len(e.Disks) == 0:
		return wanted + ", and no agent offers a disk: start agents with --store-dir"
	case e.Err.Rule == placement.RuleDaemons:
		return fmt.Sprintf("%s, and only the agent %s offers a disk: start one on another host with --store-dir", wanted, e.Disks[0])
	case e.Err.Rule == placement.RuleFailureDomain:
		return fmt.Sprintf("%s, and all disks with room are in the failure domains that have one (agents %s): start an agent on another host with --store-dir", wanted, named(e.Disks))
	}
	var why []string
	for _, rule := range slices.Sorted(maps.Keys(e.Err.Removed)) {
		why = append(why, fmt.Sprintf("%s excludes %d", rule, e.Err.Removed[rule]))
	}
	if space := e.Err.Space(); space != "" {
		why[len(why)-1] += " (" + space + ")"
	}
	text := fmt.Sprintf("%s, and too few of the agents with a disk (%s) can take one: %s; see `graven daemon ls`", wanted, named(e.Disks), strings.Join(why, ", "))
	if len(e.CutOff) > 0 {
		text += fmt.Sprintf("; others can't connect to the disk of %s, see `graven daemon show %s`", named(e.CutOff), e.CutOff[0])
	}
	return text
}

// Unwrap makes the placement's details available.
func (e *NoDiskError) Unwrap() error { return e.Err }

// wishes narrow the choice of disks.
type wishes struct {
	prefer  []string // the daemons with replicas of the volume's log: they have what is written, so the gateway does not send it to them again
	exclude []string // daemons that get no copy now
}

// placeCopies adds n incomplete copies to a set, on disks in failure domains in which it has none yet. The error is a NoDiskError if there
// are too few.
func (v *View) placeCopies(set *copySetRecord, n int, w wishes) ([]copyRecord, error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	ids, err := v.t.place(set, n, w)
	if err != nil {
		return nil, err
	}
	added := make([]copyRecord, n)
	for i, id := range ids {
		added[i] = copyRecord{CopyID: uuid.NewString(), DaemonID: id, DiskID: v.t.disks[id].rec.DiskID}
	}
	set.Copies = append(set.Copies, added...)
	return added, nil
}

// place returns daemons whose disks can take n more copies. The error is a NoDiskError if there are too few.
func (t *tables) place(set *copySetRecord, n int, w wishes) ([]string, error) {
	r, cutOff := t.roomFor(set, n), t.cutOff()
	r.Exclude, r.Prefer = slices.Concat(w.exclude, cutOff), w.prefer[:min(len(w.prefer), placement.MaxReplicas)]
	ids, err := t.room.Place(r, rand.Uint64())
	if e, ok := errors.AsType[*placement.NoPlacementError](err); ok {
		return nil, &NoDiskError{Disks: slices.Sorted(maps.Keys(t.disks)), CutOff: cutOff, Err: e}
	}
	return ids, err
}

// roomFor returns the request for n more copies. Each needs as much room as the largest one that there is.
func (t *tables) roomFor(set *copySetRecord, n int) placement.Request {
	r := placement.Request{Replicas: n, FailureDomain: placement.FailureDomain(set.FailureDomain), Labels: set.Labels}
	for _, c := range t.shownCopies("", set) {
		if c.State != CopyLost {
			r.Beside = append(r.Beside, c.DaemonID)
			r.ReplicaBytes = max(r.ReplicaBytes, c.Bytes)
		}
	}
	return r
}

// HasDisks says whether volumes can be created on the cluster's own disks, which survive a restart of their hosts.
func (v *View) HasDisks() bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	_, err := v.t.room.Place(placement.Request{Replicas: newCopies, Media: mediaLasting}, 0)
	return err == nil
}

// remaining compares that none of the copies' daemons is deleted meanwhile, and returns those that exist.
func (s *Store) remaining(ctx context.Context, copies []copyRecord) (cmps []clientv3.Cmp, exist []copyRecord, err error) {
	keys := make([]string, len(copies))
	for i, c := range copies {
		keys[i] = prefixDaemons + c.DaemonID
	}
	es, _, err := s.read(ctx, keys...)
	if err != nil {
		return nil, nil, err
	}
	for i, e := range es {
		if cmps = append(cmps, e.notRecreated()); e.exists() {
			exist = append(exist, copies[i])
		}
	}
	return cmps, exist, nil
}

// firstCopies returns the change that gives a new volume copies of its own.
func (s *Store) firstCopies(ctx context.Context, v *volumeCreation, life uint64) ([]clientv3.Cmp, clientv3.Op, error) {
	if err := s.view.noOlderServers(); err != nil {
		return nil, clientv3.Op{}, err
	}
	if err := s.view.checkOrigins(v.rec.Origin); err != nil {
		return nil, clientv3.Op{}, err
	}
	set := v.copies.in(life)
	if v.rec.Origin != nil && v.copies.MinCopies == 0 {
		set.MinCopies = s.view.minCopies(v.rec.Origin.VolumeID)
	}
	added, err := s.view.placeCopies(&set, newCopies, v.wishes)
	if err != nil {
		return nil, clientv3.Op{}, err
	}
	cmps, exist, err := s.remaining(ctx, added)
	if err == nil && len(exist) < len(added) {
		err = fmt.Errorf("a daemon was deleted meanwhile: %w", ErrConflict) // the caller tries again
	}
	set.Number = 1
	return cmps, put(prefixCopies+v.id, set), err
}

func (v *View) minCopies(volumeID string) int {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if set := v.t.sets[volumeID]; set != nil {
		return max(1, set.MinCopies)
	}
	return 1
}
