package sim

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// damageCheckpoint takes away or cuts off one of the two copies of the newest checkpoint, if both are there.
func (w *world) damageCheckpoint() {
	_, head := w.log.newestHead()
	if head == nil || head.Checkpoint.Number == 0 {
		return
	}
	var copies []string
	for _, kind := range []format.Kind{format.KindCheckpoint, format.KindCopy} {
		name := format.Name{Volume: w.id, Kind: kind, Number: head.Checkpoint}
		b := w.store.content(name.String())
		name.Kind = format.KindCheckpoint
		if _, err := format.DecodeCheckpoint([]byte(b), name); err == nil {
			name.Kind = kind
			copies = append(copies, name.String())
		}
	}
	if len(copies) == 2 {
		w.store.spoil(copies)
	}
}

// needed returns what a head and its checkpoint name.
func (w *world) needed(head *format.Head) map[string]bool {
	name := func(kind format.Kind, n format.Number) string {
		return format.Name{Volume: w.id, Kind: kind, Number: n}.String()
	}
	needed, last := map[string]bool{}, uint64(0)
	if top := w.checkpointOf(head); top != nil {
		last = top.LastSegment
		kept := []format.Number{head.Checkpoint}
		for _, s := range top.Snapshots {
			kept = append(kept, s.Checkpoints()...)
		}
		for _, n := range kept {
			needed[name(format.KindCheckpoint, n)], needed[name(format.KindCopy, n)] = true, true
		}
		for _, o := range top.Objects {
			needed[name(o.Kind(), format.Number{Number: o.Number, Term: top.Authors[o.Author].Term})] = true
		}
	}
	for n := last + 1; n <= head.LastSegment; n++ {
		term, _ := head.TermOf(n)
		needed[name(format.KindSegment, format.Number{Number: n, Term: term})] = true
	}
	return needed
}

// needs returns what the newest head and the later records need now. The second copy of a checkpoint comes later.
func (w *world) needs() map[string]bool {
	_, head := w.log.newestHead()
	if head == nil {
		return nil
	}
	needed := w.needed(head)
	for _, name := range w.log.stagesFrom(w.id, head.Upto) {
		needed[name] = true
	}
	maps.DeleteFunc(needed, func(name string, _ bool) bool { return strings.Contains(name, "/"+string(format.KindCopy)+"/") })
	return needed
}

// checkDeleted looks for snapshots in a head's checkpoint that were deleted, and that nothing needs.
func (w *world) checkDeleted(head *format.Head) {
	top := w.checkpointOf(head)
	if top == nil {
		return
	}
	for i, s := range top.Snapshots {
		if s.Deleted && len(s.Holders) == 0 && (i+1 == len(top.Snapshots) || top.Snapshots[i+1].At > s.RolledBack) {
			w.ledger.fail("snapshot %s is deleted, and its blocks stay", s.Name)
		}
	}
}

func (w *world) broken() string {
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	w.ledger.mu.Lock()
	defer w.ledger.mu.Unlock()
	for name, broken := range map[string]string{"log": w.log.broken, "store": w.store.violated(), "disk": w.ledger.broken} {
		if broken != "" {
			return name + " violated: " + broken
		}
	}
	return ""
}

// storeAlone opens and reads what the store alone holds.
func (w *world) storeAlone(newest *history) (*volume.Volume, []byte, error) {
	return w.readAll(newest, w.store.alone(w.id))
}

// readAll opens and reads the disk with a gateway that only checks it.
func (w *world) readAll(l *history, store objects.Store) (*volume.Volume, []byte, error) {
	w.checks++
	o := w.options(l.open(), checker+w.checks)
	o.Store = store
	v, err := volume.Open(context.Background(), o)
	if err != nil {
		return nil, nil, err
	}
	got := make([]byte, w.disk)
	if err = v.Read(context.Background(), got, 0); err != nil {
		w.kill(v)
	}
	return v, got, err
}

// checkStore compares what the store alone holds with the log's history.
func (w *world) checkStore() string {
	l, head := w.log.newestHead()
	if l == nil {
		return ""
	}
	v, got, err := w.storeAlone(l)
	if err != nil {
		return "store violated: " + err.Error()
	}
	defer w.kill(v)
	want := w.log.replay(w.disk, head.Upto, l.records[0].LSN)
	if !bytes.Equal(got, want) {
		for i := range got {
			if got[i] != want[i] {
				return fmt.Sprintf("store violated: block %d differs from the disk at LSN %d", i/format.BlockSize, head.Upto)
			}
		}
	}
	return w.checkSnapshots(v, head.Upto)
}
