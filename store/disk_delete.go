package store

import (
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// endDisk returns the change that deletes what is on record about a daemon's disk. The error is a DaemonError if volumes need it: if one has a copy
// there, or for a daemon that is lost, if it has no other that is complete and can be read. rev is the revision at which the daemon was read.
func (s *Store) endDisk(ctx context.Context, daemonID string, lost bool, rev int64) ([]clientv3.Cmp, []clientv3.Op, error) {
	if err := s.view.WaitRevision(ctx, rev); err != nil {
		return nil, nil, err
	}
	on := s.view.volumesOn(daemonID)
	switch {
	case lost && len(on.last) > 0:
		return nil, nil, &DaemonError{DaemonID: daemonID, Err: ErrLastCopies, Detail: fmt.Sprintf(
			"no other complete copy of %s can be read now; start this daemon again, or one with another copy, or mount the disk on another host and let an agent there have it (`graven store release`); or delete the volumes first", named(on.last))}
	case lost && len(on.damaged) > 0:
		return nil, nil, &DaemonError{DaemonID: daemonID, Err: ErrLastCopies, Detail: fmt.Sprintf(
			"the other complete copy of %s has damaged objects, which this disk may have intact; start this daemon again, or let another agent have the disk (`graven store release`); if it is lost for good, write to the volume, so that its copy here no longer counts as complete", named(on.damaged))}
	case lost && len(on.unknown) > 0:
		return nil, nil, &DaemonError{DaemonID: daemonID, Err: ErrLastCopies, Detail: fmt.Sprintf(
			"its disk may have the only complete copy of %s: since etcd was restored, it is not known which copies are complete. The other agents with copies find out: start them, wait until `graven volume show` lists a complete copy, and repeat this; or delete the volumes first", named(on.unknown))}
	case !lost && len(on.all) > 0:
		return nil, nil, &DaemonError{DaemonID: daemonID, Err: ErrDaemonBusy, Detail: fmt.Sprintf(
			"its disk has copies of %s; drain it while it is up, until they are on other disks, or delete it as lost", named(on.all))}
	}
	return []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(prefixCopies).WithPrefix(), "<", on.seen+1)},
		[]clientv3.Op{clientv3.OpDelete(prefixStores + daemonID), clientv3.OpDelete(unneededKey(daemonID, ""), clientv3.WithPrefix())}, nil
}

// diskVolumes are the names of volumes with a copy on a disk.
type diskVolumes struct {
	all     []string
	last    []string // no other complete copy can be read
	damaged []string // the other complete copy has damaged objects
	unknown []string // no copy is known to be complete, and there may be objects
	seen    int64    // the view's revision
}

// volumesOn returns the volumes with a copy on the daemon's disk.
func (v *View) volumesOn(daemonID string) diskVolumes {
	v.mu.RLock()
	defer v.mu.RUnlock()
	on := diskVolumes{seen: v.revision}
	row := v.t.disks[daemonID]
	if row == nil || v.t.diskOwners[row.rec.DiskID] != daemonID {
		return on
	}
	for id := range v.t.onDisk[row.rec.DiskID] {
		name, set := v.t.titleOfVolume(id), v.t.sets[id].in(v.t.life)
		on.all = append(on.all, name)
		here, others, damaged, atHand := false, 0, false, false
		for i := range set.Copies {
			c := &set.Copies[i]
			state, _ := v.t.copyState(c)
			switch {
			case c.DiskID == row.rec.DiskID:
				here = c.Complete
			case c.Complete && (state == CopyOK || state == CopyDraining) && v.t.isDamaged(c):
				damaged = true
			case c.Complete && (state == CopyOK || state == CopyDraining): // one that is away may be lost, too
				others++
			}
			atHand = atHand || c.DiskID != row.rec.DiskID && state == CopyOK
		}
		switch {
		case others > 0:
		case set.complete() == 0 && v.t.retired[id] != nil && atHand: // no log names its copies: those that are left are compared without this one
		case set.complete() == 0 && v.t.mayHaveObjects(id):
			on.unknown = append(on.unknown, name)
		case here && damaged:
			on.damaged = append(on.damaged, name)
		case here || len(set.Copies) == 1:
			on.last = append(on.last, name)
		}
	}
	for _, names := range [][]string{on.all, on.last, on.damaged, on.unknown} {
		slices.Sort(names)
	}
	return on
}

// mayHaveObjects says whether a gateway may have stored something of a volume. A record from before a restore of etcd does not tell.
func (t *tables) mayHaveObjects(id string) bool {
	v := t.volumes[id]
	if v == nil || v.rec == nil {
		return true // it was deleted before its clones
	}
	l := t.logs[v.rec.LogID]
	return l == nil || l.rec.Epoch > 0 || l.rec.Life < t.life
}

// titleOfVolume returns the name of a volume, which may have been deleted before its clones.
func (t *tables) titleOfVolume(id string) string {
	if v := t.volumes[id]; v != nil && v.rec != nil {
		return "volume " + v.rec.Name
	}
	if left := t.retired[id]; left != nil {
		return "the deleted volume " + left.Name + ", which its clones need"
	}
	return "volume " + id
}
