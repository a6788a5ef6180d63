package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
)

// ChangeCopiesRequest changes a volume's copies on behalf of its gateway. Without a change it only
// asks for them.
type ChangeCopiesRequest struct {
	// Writer is the writer of the volume's log; its Log field is not used. Without a WriterID, the
	// client is not the gateway, and can change only the copies of a deleted volume.
	Writer WriterRef
	// Number is the number of the copy set on which the change is based.
	Number int64
	// The changes are made in this order, all or none. Add places another copy.
	Adopt, Incomplete, Complete, Remove []string
	Add                                 bool
	// Unlisted asks for the copies that daemons have reported, if the cluster does not know the
	// volume.
	Unlisted bool
	// ClientLevel is as in [OpenLogRequest].
	ClientLevel int
}

func (r *ChangeCopiesRequest) changes() bool {
	return r.Add || len(r.Adopt)+len(r.Incomplete)+len(r.Complete)+len(r.Remove) > 0
}

func (r *ChangeCopiesRequest) check() error {
	for _, f := range []struct {
		name string
		ids  []string
	}{{"adopt", r.Adopt}, {"incomplete", r.Incomplete}, {"complete", r.Complete}, {"remove", r.Remove}} {
		if len(f.ids) > maxCopies {
			return invalid(f.name, "must be at most %d, not %d", maxCopies, len(f.ids))
		}
		for _, id := range f.ids {
			if err := checkUUID(f.name, id); err != nil {
				return err
			}
		}
	}
	return checkClientKey(r.Writer.ClientKey)
}

// copyChange accumulates a change of a copy set.
type copyChange struct {
	set            *schema.CopySetRecord
	removed, added []schema.CopyRecord
	details        []string // for the journal entry
	noDisk         string
	guard          placeGuard
}

// apply makes all changes except for the new copy. adopted has the copies that were found.
func (c *copyChange) apply(r *ChangeCopiesRequest, adopted []schema.CopyRecord) error {
	before := c.set.CompleteCopies()
	tell := func(what string, cs ...schema.CopyRecord) { c.details = append(c.details, what+" "+describeCopies(cs)) }
	for _, a := range adopted {
		c.set.Copies = append(c.set.Copies, a)
		tell("found again:", a)
	}
	for _, step := range []struct {
		ids      []string
		complete bool
		what     string
	}{{r.Incomplete, false, "incomplete:"}, {r.Complete, true, "complete:"}} {
		for _, id := range step.ids {
			one := c.set.Find(id)
			if one == nil {
				return fmt.Errorf("copy %s is not in the volume's list: %w", id, ErrConflict)
			}
			if one.Complete != step.complete {
				tell(step.what, *one)
			}
			one.Complete = step.complete
		}
	}
	for _, id := range r.Remove {
		one := c.set.Find(id)
		if one == nil {
			return fmt.Errorf("copy %s is not in the volume's list: %w", id, ErrConflict)
		}
		tell("removed:", *one)
		c.removed = append(c.removed, *one)
		c.set.Copies = slices.DeleteFunc(c.set.Copies, func(o schema.CopyRecord) bool { return o.CopyID == id })
	}
	if c.set.CompleteCopies() == 0 && (before > 0 || len(c.removed) > 0) {
		return fmt.Errorf("no complete copy of the volume would remain: %w", ErrConflict)
	}
	return nil
}

// tryChangeCopies makes the change, and returns nil if it has to be tried again.
func (s *Store) tryChangeCopies(ctx context.Context, v *volumeEntries, l *logEntries, set *schema.CopySetRecord, r *ChangeCopiesRequest) (*copyChange, error) {
	if err := checkClientLevel(r.ClientLevel, v.rec.Name, set); err != nil {
		return nil, err
	}
	if r.Number != set.Number {
		return nil, fmt.Errorf("the list of copies of volume %s has the number %d now, not %d: %w", v.rec.Name, set.Number, r.Number, ErrConflict)
	}
	next := set.InGeneration(set.Generation) // a copy
	c := &copyChange{set: &next}
	adopted := s.view.findCopies(v.id, set, r.Adopt)
	if err := c.apply(r, adopted); err != nil {
		return nil, err
	}
	if len(c.removed) > 0 && len(r.Complete) == 0 { // a recovery abandons unreadable copies
		if done, err := s.auditBeforeRemoval(ctx, v, l, set, &next); err != nil || !done {
			return nil, err
		}
	}
	switch err := c.add(s.view, r, l); {
	case err != nil:
		return nil, err
	case len(c.details) == 0 && len(r.Incomplete) == 0:
		return c, nil
	}
	next.Number++
	fresh := append(adopted, c.added...)
	cmps, exist, err := s.remaining(ctx, fresh)
	if err != nil || len(exist) < len(fresh) { // the view still shows a daemon that was deleted
		return nil, err
	}
	moreCmps, ops, err := s.discard(ctx, v.id, c.removed)
	if err != nil {
		return nil, err
	}
	cmps, ops = append(append(cmps, moreCmps...), l.log.Unchanged(), l.extra[0].Unchanged()), append(ops, put(schema.PrefixCopies+v.id, next))
	cmps, ops = c.guard.add(cmps, ops)
	if len(c.details) > 0 {
		journalOp, err := s.logJournalOp(ctx, l, JournalEntry{Kind: JournalVolumeCopies, Volume: v.rec.Name, Detail: clipDetail(strings.Join(c.details, "; "))})
		if err != nil {
			return nil, err
		}
		ops = append(ops, journalOp)
	}
	if _, ok, err := s.commit(ctx, cmps, ops); err != nil || !ok {
		return nil, err
	}
	return c, nil
}

// add places another copy if the request asks for it. If no disk is eligible, the other changes are
// still made.
func (c *copyChange) add(v *View, r *ChangeCopiesRequest, l *logEntries) error {
	if !r.Add {
		return nil
	}
	if n := len(c.set.Copies); n >= c.set.Most() {
		c.noDisk = fmt.Sprintf("the volume has %d copies: remove one first", n)
		return nil
	}
	replicas := make([]string, len(l.rec.Replicas))
	for i := range replicas {
		replicas[i] = l.rec.Replicas[i].DaemonID
	}
	added, guard, err := v.placeCopies(c.set, 1, placementHints{prefer: replicas})
	if e, ok := errors.AsType[*NoDiskError](err); ok {
		c.noDisk = e.Error()
		return nil
	}
	if err != nil {
		return err
	}
	c.added, c.guard, c.details = added, guard, append(c.details, "added: "+describeCopies(added))
	return nil
}

// findCopies returns the requested copies that a daemon has reported for this volume, and that are
// neither in the set nor marked for removal.
func (v *View) findCopies(volumeID string, set *schema.CopySetRecord, ids []string) (found []schema.CopyRecord) {
	if len(ids) == 0 {
		return nil
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	for diskID, daemonID := range v.t.diskOwners {
		row := v.t.disks[daemonID]
		for _, id := range ids {
			_, removed := v.t.unneeded[daemonID][id]
			if c := row.copies[id]; c != nil && c.VolumeID == volumeID && !removed && set.Find(id) == nil {
				found = append(found, schema.CopyRecord{CopyID: id, DaemonID: daemonID, DiskID: diskID})
			}
		}
	}
	return found
}

// discard returns the change that marks copies for removal by their daemons.
func (s *Store) discard(ctx context.Context, volumeID string, copies []schema.CopyRecord) ([]clientv3.Cmp, []clientv3.Op, error) {
	cmps, exist, err := s.remaining(ctx, s.view.located(copies))
	if err != nil {
		return nil, nil, err
	}
	var ops []clientv3.Op
	for _, c := range exist {
		ops = append(ops, put(schema.UnneededKey(c.DaemonID, c.CopyID), schema.UnneededRecord{Header: schema.NewHeader(), VolumeID: volumeID, Since: time.Now().UTC()}))
	}
	return cmps, ops, nil
}

// discardAll returns the change that deletes a volume's copy set and marks all its copies for
// removal.
func (s *Store) discardAll(ctx context.Context, volumeID string) ([]clientv3.Cmp, []clientv3.Op, error) {
	es, _, err := s.read(ctx, schema.PrefixCopies+volumeID)
	if err != nil || !es[0].Exists() {
		return nil, nil, err
	}
	set, err := decodeEntry[schema.CopySetRecord](es[0])
	if err != nil {
		return nil, nil, err
	}
	cmps, ops, err := s.discard(ctx, volumeID, set.Copies)
	return append(cmps, es[0].Unchanged()), append(ops, clientv3.OpDelete(es[0].Key)), err
}

// located returns the copies with the daemons that offer their disks now.
func (v *View) located(copies []schema.CopyRecord) []schema.CopyRecord {
	v.mu.RLock()
	defer v.mu.RUnlock()
	copies = slices.Clone(copies)
	for i := range copies {
		_, copies[i].DaemonID = v.t.copyState(&copies[i])
	}
	return copies
}
