package sim

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// checkLostLog recovers the disk from a copy of the store, as if the log was lost now. It has to be what the disk was at some moment, and no
// clone may be forgotten. The world itself goes on with its log.
func (w *world) checkLostLog() string {
	store, recorded, clones := w.withoutLog()
	if store == nil {
		return ""
	}
	w.checks++
	l := w.newLog()
	o := w.options(l.open(), checker+w.checks)
	o.Store = &connection{bucket: store, calm: true, keeps: true}
	r, err := volume.FindRecovery(context.Background(), o, recorded.String())
	if err == nil {
		err = r.Apply(context.Background())
	}
	switch {
	case err != nil:
		return "recovery violated: " + err.Error()
	case r.Missing > 0:
		return fmt.Sprintf("recovery violated: %d objects of the checkpoint on record are missing", r.Missing)
	case slices.ContainsFunc(clones, func(id format.ID) bool { return !r.Keeps(id) }):
		return "recovery violated: the checkpoint on record does not keep the snapshot of a clone"
	}
	_, head := l.newestHead()
	v, got, err := w.readAll(l, o.Store)
	if err != nil {
		return "recovery violated: " + err.Error()
	}
	w.kill(v)
	if upto := w.reached(store, recorded, head, r.Segments); !slices.ContainsFunc(w.log.disks(w.disk, upto), func(disk []byte) bool { return bytes.Equal(disk, got) }) {
		return fmt.Sprintf("recovery violated: the disk was never so; it should be as at LSN %d", upto)
	}
	return ""
}

// withoutLog returns a copy of the store in which the checkpoint on record is the newest that counts: the second copies of later ones may not have arrived
// yet. It returns nil if none is on record, or the store is no bucket. The clones are those that exist.
func (w *world) withoutLog() (store *bucket, recorded format.Number, clones []format.ID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	b, isBucket := w.store.(*bucket)
	recorded, some := format.ParseNumber(w.recorded)
	if !isBucket || !some {
		return nil, recorded, nil
	}
	for _, c := range w.clones {
		if c.want != nil && !c.deleted {
			clones = append(clones, c.id)
		}
	}
	store = newBucket(w.chance)
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.Copy(store.objects, b.objects)
	maps.DeleteFunc(store.objects, func(name, _ string) bool {
		n, _ := format.ParseName(name)
		return n.Epoch >= checker || n.Kind == format.KindCopy && n.Volume == w.id && n.Number.Number > recorded.Number
	})
	return store, recorded, clones
}

// reached returns up to which LSN of the lost log a recovery has the disk, which has found that many segments behind a checkpoint.
func (w *world) reached(store *bucket, from format.Number, head *format.Head, segments int) uint64 {
	if segments == 0 {
		return w.checkpointIn(store, from).Upto
	}
	term, _ := head.TermOf(head.LastSegment)
	name := format.Name{Volume: w.id, Kind: format.KindSegment, Number: format.Number{Number: head.LastSegment, Term: term}}
	t, _, err := format.DecodeTail([]byte(store.content(name.String())), name)
	must(err)
	return t.End
}

// disks returns what the disk was from an LSN on until it was written again: a rollback changes it without a record.
func (h *history) disks(size, upto uint64) [][]byte {
	h.mu.Lock()
	rollbacks := h.rollbacks
	h.mu.Unlock()
	all := [][]byte{h.replay(size, upto, upto)}
	for _, r := range rollbacks {
		if r.at >= upto && !h.changes(upto, r.at) {
			all = append(all, h.replay(size, upto, r.at))
		}
	}
	return all
}
