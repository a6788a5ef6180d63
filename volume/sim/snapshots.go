package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// taken is a snapshot that the log's history has.
type taken struct {
	format.SnapshotChange
	end uint64 // LSN after its record
}

// rollback is a moment at which the disk became what it had been at an earlier LSN.
type rollback struct{ at, to uint64 }

// snapshots returns those that exist after the committed records below an LSN.
func (h *history) snapshots(upto uint64) (all []taken) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.records {
		c, _ := format.DecodeChange(r.Meta, r.Length)
		if c.Op != format.OpSnapshot || r.End() > min(upto, h.commit) {
			continue
		}
		s, err := format.DecodeSnapshotChange(r.payload)
		if err != nil {
			panic(err)
		}
		if s.Delete {
			all = slices.DeleteFunc(all, func(t taken) bool { return t.ID == s.ID })
		} else {
			all = append(all, taken{s, r.End()})
		}
	}
	return all
}

// snapshotRequest takes, deletes or reads a snapshot.
func (w *world) snapshotRequest(ctx context.Context, v *volume.Volume) {
	all := v.Snapshots()
	if len(all) == 0 || len(all) < 6 && w.oneIn(3) {
		w.mu.Lock()
		w.snapshots++
		n := w.snapshots
		w.mu.Unlock()
		_, _ = v.TakeSnapshot(ctx, format.ID{byte(n >> 8), byte(n)}, fmt.Sprint("s", n)) // the log's history says whether it was taken
		return
	}
	one := all[w.n(len(all))]
	known := w.log.snapshots(never)
	at := slices.IndexFunc(known, func(t taken) bool { return t.ID == one.ID })
	w.mu.Lock()
	clones := len(w.clones)
	w.mu.Unlock()
	switch {
	case clones < 4 && at >= 0 && w.oneIn(4):
		w.cloneRequest(v, known[at])
		return
	case w.oneIn(2):
		_ = v.DeleteSnapshot(ctx, one.ID)
		return
	}
	w.readSnapshot(v, one.Name, known, func() {
		if w.oneIn(3) { // a slow backup, whose snapshot is deleted under it
			_ = v.DeleteSnapshot(ctx, one.ID)
			w.pause(time.Minute)
		}
	})
}

// readSnapshot compares a snapshot with the log's history. It calls opened before it reads.
func (w *world) readSnapshot(v *volume.Volume, name string, all []taken, opened func()) {
	breaks := func(text string, args ...any) {
		w.ledger.fail("snapshot %s: "+text, append([]any{name}, args...)...)
	}
	s, err := v.OpenSnapshot(context.Background(), name)
	if err == nil {
		defer s.Close()
		opened()
	}
	at := slices.IndexFunc(all, func(t taken) bool { return t.Name == name })
	got := make([]byte, w.disk)
	if err == nil {
		err = s.Read(context.Background(), got, 0)
	}
	switch {
	case v.Err() != nil || errors.Is(err, volume.ErrClosed) || errors.Is(err, volume.ErrNoSnapshot) || at < 0: // it was deleted, or the gateway is fenced
		return
	case err != nil:
		breaks("%v", err)
		return
	}
	want := w.log.replay(w.disk, all[at].end, all[at].end)
	for i := 0; i < len(got); i += format.BlockSize {
		if !bytes.Equal(got[i:i+format.BlockSize], want[i:i+format.BlockSize]) {
			breaks("block %d is not what it was at LSN %d", i/format.BlockSize, all[at].end)
			return
		}
	}
	older := s.Older()
	if len(older) == 0 {
		return
	}
	then := slices.IndexFunc(all, func(t taken) bool { return t.Name == older[0] })
	if then < 0 {
		return
	}
	before, place := w.log.replay(w.disk, all[then].end, all[then].end), uint64(0)
	err = s.Changes(context.Background(), older[0], 0, w.disk, func(n uint64, changed bool) bool {
		if !changed && !bytes.Equal(want[place:place+n], before[place:place+n]) {
			breaks("%d bytes at %d differ from %s, and are not named", n, place, older[0])
		}
		place += n
		return true
	})
	if err != nil && !errors.Is(err, volume.ErrNoSnapshot) && !errors.Is(err, volume.ErrClosed) {
		breaks("compared with %s: %v", older[0], err)
	}
}

// checkSnapshots compares the list of an open disk with the log's history up to an LSN. A deletion that comes later may have been done.
func (w *world) checkSnapshots(v *volume.Volume, upto uint64) string {
	known, want, now := v.Snapshots(), w.log.snapshots(upto), w.log.snapshots(never)
	for _, s := range known {
		if !slices.ContainsFunc(want, func(t taken) bool { return t.ID == s.ID && t.Name == s.Name }) {
			return fmt.Sprintf("snapshots violated: %s is there, and was deleted or never taken", s.Name)
		}
	}
	for _, t := range want {
		isIt := func(s volume.SnapshotInfo) bool { return s.ID == t.ID }
		if !slices.ContainsFunc(known, isIt) && slices.ContainsFunc(now, func(s taken) bool { return s.ID == t.ID }) {
			return fmt.Sprintf("snapshots violated: %s is missing", t.Name)
		}
	}
	if len(known) > 0 && w.oneIn(2) {
		w.readSnapshot(v, known[w.n(len(known))].Name, want, func() {})
	}
	return w.broken()
}

// rollback makes the disk what one of its snapshots has, unless the gateway is killed before. Either has happened, or neither.
func (w *world) rollback(v *gateway) string {
	s := v.log
	all := v.Snapshots()
	to := all[w.n(len(all))]
	at := slices.IndexFunc(w.log.snapshots(never), func(t taken) bool { return t.ID == to.ID })
	lsn := w.log.snapshots(never)[at].end
	if w.oneIn(2) {
		go func() {
			w.pause(300 * time.Millisecond)
			v.way.kill()
			s.end()
		}()
	}
	_, before := w.log.newestHead()
	if err := v.Rollback(context.Background(), to.ID); err != nil && !errors.Is(err, volume.ErrClosed) {
		return "rollback violated: " + err.Error()
	}
	w.kill(v.Volume)
	s.end()
	w.log.leave(s)
	w.begun = func() { // the next gateway's log shows whether it has happened
		l, head := w.log.newestHead()
		if head.Checkpoint == before.Checkpoint {
			return
		}
		at, want := l.records[0].LSN, w.log.replay(w.disk, lsn, lsn)
		if w.log.changes(head.Upto, at) {
			return // it is the checkpoint of the snapshot, and there are writes behind it
		}
		if v, got, err := w.storeAlone(l); err == nil {
			w.kill(v)
			if bytes.Equal(got, want) {
				w.log.rolledBack(rollback{at, lsn})
				w.ledger.become(want)
			}
		}
	}
	return w.broken()
}

// open opens the log for the next gateway.
func (w *world) open() *session {
	s := w.openLog(w.id, w.log)
	if w.begun != nil {
		w.begun()
		w.begun = nil
	}
	return s
}

// changes reports whether the disk was changed by records from one LSN to another.
func (h *history) changes(from, to uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.records, func(r *record) bool {
		c, _ := format.DecodeChange(r.Meta, r.Length)
		return r.LSN >= from && r.LSN < to && c.Length > 0
	})
}

func (h *history) rolledBack(r rollback) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.rollbacks = append(h.rollbacks, r)
}

// checkpointOf returns the checkpoint that a head names, or nil if there is none.
func (w *world) checkpointOf(head *format.Head) *format.Checkpoint {
	if head.Checkpoint.Number == 0 {
		return nil
	}
	return w.checkpointIn(w.store, head.Checkpoint)
}

// checkpointIn reads either copy of a checkpoint.
func (w *world) checkpointIn(store shelf, n format.Number) *format.Checkpoint {
	at := format.Name{Volume: w.id, Kind: format.KindCheckpoint, Number: n}
	second := at
	second.Kind = format.KindCopy
	for _, name := range []format.Name{at, second} {
		if top, err := format.DecodeCheckpoint([]byte(store.content(name.String())), at); err == nil {
			return top
		}
	}
	w.ledger.fail("no copy of the checkpoint can be read")
	return nil
}
