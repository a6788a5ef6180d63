package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/lookup"
)

// Recovery is the state that the store can restore for a disk that can't be opened, because its log
// has lost records that the store depends on, or because a segment's directory is damaged. Find it
// with [FindRecovery].
type Recovery struct {
	// Since is the time of the checkpoint from which the recovery starts. The disk has all earlier
	// writes, and the writes in Segments.
	Since time.Time
	// Segments is the number of usable segments after that checkpoint.
	Segments int
	// Damaged is why the chain of segments ends early, or nil if no further segment exists.
	Damaged error
	// Missing is the number of needed objects that the store lacks. Their blocks can't be read.
	Missing int
	// Log reports whether the log still has the writes after the last segment.
	Log bool

	v        *Volume
	top      *format.Checkpoint
	number   format.Number // of the checkpoint; zero if there is none
	highest  uint64        // the highest checkpoint number in use
	segments []layout.Directory
	upto     uint64 // the LSN up to which the recovered objects have the disk
}

// FindRecovery looks for the newest checkpoint in the store, and the segments after it. It changes
// nothing. The caller has opened the log, as for [Open]. recorded is the name of the registered
// checkpoint, or "". For a clone, o.Origin must be set, but its fields are ignored.
func FindRecovery(ctx context.Context, o Options, recorded string) (*Recovery, error) {
	v, err := newVolume(o)
	if err != nil {
		return nil, err
	}
	r := &Recovery{v: v}
	head, _, err := v.readLog()
	if err != nil {
		return nil, err
	}
	if v.checkHandover() != nil { // the head may name outdated copies, and a checkpoint that was deleted
		head = nil
	}
	if err := v.beginStore(ctx, head); err != nil {
		return nil, err
	}
	at, _ := format.ParseNumber(recorded)
	committed := []format.Number{at}
	if head != nil {
		committed = append(committed, head.Checkpoint)
	}
	objects, segments := map[format.Name]bool{}, map[uint64][]format.Name{}
	err = v.store.retry(ctx, "list the store", func(ctx context.Context) (bool, error) {
		return false, v.store.backend.List(ctx, o.ID.String()+"/", func(name string, _ int64) error {
			n, ok := format.ParseName(name)
			if ok && !objects[n] {
				objects[n] = true
				// A clone, and an encrypted disk, always begin with that checkpoint.
				isFirst := (o.Origin != nil || o.Encryption.isOn()) &&
					n.Kind == format.KindCheckpoint && n.Number.Number == 1
				switch {
				case n.Kind == format.KindSegment:
					segments[n.Number.Number] = append(segments[n.Number.Number], n)
				case isFirst:
					committed = append(committed, n.Number)
				}
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	if err := r.findTop(ctx, objects, committed); err != nil {
		return nil, err
	}
	for i := range r.top.Objects {
		o := &r.top.Objects[i]
		name := format.Name{Volume: r.top.Authors[o.Author].Volume, Kind: o.Kind(), Number: format.Number{Number: o.Number, Term: r.top.Authors[o.Author].Term}}
		if name.Volume == v.opts.ID && !objects[name] {
			r.Missing++
		}
	}
	r.forgetDroppedFull(objects)
	r.countShared(ctx)
	if err := r.follow(ctx, head, segments); err != nil {
		return nil, err
	}
	if err := r.findKeys(at); err != nil {
		return nil, err
	}
	r.joinLog(head)
	r.fit()
	return r, nil
}

// forgetDroppedFull corrects an old checkpoint, which lists full checkpoints that later snapshots have made needless.
func (r *Recovery) forgetDroppedFull(listed map[format.Name]bool) {
	for i := range r.top.Snapshots {
		s := &r.top.Snapshots[i]
		isListed := func(kind format.Kind) bool {
			return listed[format.Name{Volume: r.v.opts.ID, Kind: kind, Number: s.Full()}]
		}
		s.KeepsFull = s.KeepsFull && slices.ContainsFunc(lookup.Kinds[:], isListed)
	}
}

// countShared counts a clone's missing shared objects. Their store may be unavailable, which does
// not prevent the recovery.
func (r *Recovery) countShared(ctx context.Context) {
	s, err := findShared(ctx, r.v.store.backend, r.v.opts.ID, r.top)
	if err != nil {
		r.v.opts.Logger.Warn("it is not known whether the store has all objects that the clone shares", "err", err)
		return
	}
	for _, d := range s.damaged {
		if isMissing(d.Why) {
			r.Missing++
		}
	}
}

// findTop reads the newest checkpoint that can be read.
func (r *Recovery) findTop(ctx context.Context, listed map[format.Name]bool, committed []format.Number) error {
	found, err := lookup.Search{
		Reader: r.v.store.checkpoints(r.v.opts.ID, 0, beyondRepair),
		Listed: maps.Keys(listed), Committed: committed, Unproven: lookup.Never,
	}.Newest(ctx)
	switch top := found.Top; {
	case err != nil:
		return err
	case top != nil:
		r.top, r.number, r.highest, r.Damaged = top, found.At, found.Highest, found.Why
		r.Since, r.upto = time.UnixMilli(top.Time), top.Upto
		return nil
	case found.Why != nil:
		return fmt.Errorf("no checkpoint can be read: %w", found.Why)
	case r.v.opts.Origin != nil:
		return errors.New("the store has no checkpoint of the clone, which says what it shares")
	}
	r.top = layout.EmptyTop(r.v.opts.Size)
	return checkSize(r.v.opts.Size)
}

// Keeps reports whether the checkpoint has a hold for a clone. A checkpoint from before the hold
// does not name the objects that were merged in between, so the next open would delete objects that
// the clone needs.
func (r *Recovery) Keeps(clone format.ID) bool {
	return slices.ContainsFunc(r.top.Snapshots, func(s format.Snapshot) bool { return slices.Contains(s.Holders, clone) })
}

// isGone reports whether a read has failed because of damage. Denied access is none.
func isGone(err error) bool { return errors.Is(err, ErrDamaged) && !lookup.IsLost(err, lookup.Refused) }

// follow reads the directories of the segments after the checkpoint. Each segment names its
// predecessor. If two segments have the same number, the segment of the later epoch counts.
func (r *Recovery) follow(ctx context.Context, head *format.Head, stored map[uint64][]format.Name) error {
	before := format.Number{Number: r.top.LastSegment, Term: r.top.LastTerm}
	r.Log = head != nil && head.LastSegment < before.Number
	r.reach(head, before, r.upto)
	for n := r.top.LastSegment + 1; len(stored[n]) > 0; n++ {
		all := stored[n]
		slices.SortFunc(all, func(a, b format.Name) int { return cmp.Compare(b.Epoch, a.Epoch) })
		found := false
		for _, name := range all {
			d, err := r.v.store.directory(ctx, layout.Object{Name: name})
			if err != nil && !isGone(err) {
				return err
			}
			if err != nil {
				r.Damaged = cmp.Or(r.Damaged, err)
				break
			}
			// Version 1 does not record the last term.
			if isFirst := n == r.top.LastSegment+1 && r.top.LastTerm == (format.Term{}); isFirst || d.Before == before {
				r.segments, before, found = append(r.segments, *d), name.Number, true
				r.reach(head, before, d.End)
				break
			}
		}
		if !found {
			break
		}
	}
	r.Segments = len(r.segments)
	return nil
}

// reach records that the disk has a segment, which ends at an LSN. A segment that an earlier
// recovery has copied may have the LSN of a previous log, so the head's LSN takes precedence.
func (r *Recovery) reach(head *format.Head, n format.Number, end uint64) {
	if r.upto = end; head != nil && n.Number == head.LastSegment {
		if t, ok := head.TermOf(n.Number); !ok || t == n.Term {
			r.upto, r.Log = head.Upto, true
		}
	}
}

// fit enlarges the disk to cover its segments, because the disk may have grown since the
// checkpoint.
func (r *Recovery) fit() {
	for i := range r.segments {
		for _, e := range r.segments[i].Extents {
			r.top.Size = max(r.top.Size, e.End()*block)
		}
	}
	r.top.Pages = append(r.top.Pages, make([]format.Ref, format.PagesOf(r.top.Size)-uint64(len(r.top.Pages)))...)
}

// joinLog determines whether the log has the records after the last segment.
func (r *Recovery) joinLog(head *format.Head) {
	log := r.v.log
	r.Log = r.Log && head.Upto <= r.upto && log.TrimLSN() <= r.upto && r.upto <= log.Tail()
	if r.Log { // the records may be from after a resize
		r.top.Size = max(r.top.Size, head.Size)
	}
	if !r.Log {
		r.upto = log.Tail()
	}
}
