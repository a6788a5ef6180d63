package store

import (
	"context"
	"errors"
	"fmt"
	"slices"

	caller "github.com/gravenio/graven/identity"
)

// retiredCopiesFor is copiesFor for a volume that was deleted before its clones. It has no gateway any more, so that of a clone may change its copies:
// else a lost one could never be replaced.
func (s *Store) retiredCopiesFor(ctx context.Context, id string, r *ChangeCopiesRequest, use *copyUse) (*copyChange, error) {
	es, at, err := s.readAt(ctx, prefixRetired+id, prefixCopies+id)
	if err != nil {
		return nil, err
	}
	if !es[0].exists() || !es[1].exists() {
		return nil, fmt.Errorf("volume %s: %w", id, ErrNotFound)
	}
	left, err := decode[retiredRecord](es[0].key, es[0].value)
	if err != nil {
		return nil, err
	}
	rec, err := decode[copySetRecord](es[1].key, es[1].value)
	if err != nil {
		return nil, err
	}
	if use.ident, err = s.identityIn(ctx, at); err != nil {
		return nil, err
	}
	use.volumeID, use.origin, use.write = id, left.Origin, true
	set := rec.in(use.ident.life)
	if r.Writer.WriterID == "" {
		return &copyChange{set: &set}, s.mayEmpty(ctx, &left, &rec)
	}
	clone := s.view.cloneServedBy(id, r.Writer.WriterID)
	if clone == "" {
		return nil, fmt.Errorf("volume %s was deleted, and this gateway serves none of its clones: %w", left.Name, ErrNotFound)
	}
	l, err := s.readLog(ctx, clone)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(s.mayWrite(ctx, l, l.rec.recovering()), l.checkWriter(r.Writer)); err != nil {
		return nil, err
	}
	if !r.changes() {
		found := s.view.movedCopies(id, &set)
		if len(found) == 0 {
			return &copyChange{set: &set}, nil
		}
		r = &ChangeCopiesRequest{Writer: r.Writer, Number: set.Number, Adopt: found}
	}
	l.extra = es[1:]
	return s.tryChangeCopies(ctx, &volumeEntries{id: id, rec: volumeRecord{Name: left.Name}}, l, &set, r)
}

// movedCopies returns copies of a deleted volume that daemons have reported and its set lacks, if no copy is known to be complete. After a restore of etcd,
// all may have moved since the backup, and there is no log that names them.
func (v *View) movedCopies(id string, set *copySetRecord) (ids []string) {
	if set.complete() > 0 {
		return nil
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, daemonID := range v.t.diskOwners {
		for _, c := range v.t.unlisted(daemonID) {
			if c.VolumeID == id && set.find(c.CopyID) == nil {
				ids = append(ids, c.CopyID)
			}
		}
	}
	slices.Sort(ids)
	return ids[:min(len(ids), maxCopies)]
}

// cloneServedBy returns the log of the volume that this writer serves, if it was cloned from the deleted one, also indirectly; else "".
func (v *View) cloneServedBy(retiredID, writerID string) string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	seen := map[string]bool{retiredID: true}
	for next := []string{retiredID}; len(next) > 0; next = next[1:] {
		left := v.t.retired[next[0]]
		if left == nil {
			continue
		}
		for _, id := range left.Clones {
			if vol := v.t.volumes[id]; vol != nil && vol.rec != nil {
				if l := v.t.logs[vol.rec.LogID]; l != nil && l.rec.Writer != nil && l.rec.Writer.WriterID == writerID {
					return vol.rec.LogID
				}
			}
			if !seen[id] {
				seen[id], next = true, append(next, id)
			}
		}
	}
	return ""
}

// mayEmpty returns an error unless the caller may delete objects of a volume that was deleted before its clones: its owners may, and those of the
// last clone, with which the objects go.
func (s *Store) mayEmpty(ctx context.Context, left *retiredRecord, set *copySetRecord) error {
	p, ok := caller.In(ctx)
	former := &logEntries{rec: logRecord{Name: volumeLogPrefix + left.Name, Owner: set.Owner, Groups: set.Groups}}
	if !ok || former.rec.ownedBy(p) {
		return nil
	}
	if len(left.Clones) == 1 {
		clone, err := s.readVolume(ctx, left.Clones[0])
		if err == nil {
			l, err := s.readLog(ctx, clone.rec.LogID)
			if err == nil && l.rec.ownedBy(p) {
				return nil
			}
		}
	}
	return former.foreign(p)
}
