package sim

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// clone is a volume whose disk began as a snapshot of the world's disk. The fields are guarded by the world's lock.
type clone struct {
	id, snapshot format.ID
	log          *history
	want         []byte // what its disk has; nil if it has none yet
	deleted      bool   // it needs the snapshot no longer
}

// cloneRequest makes a volume that begins as a snapshot.
func (w *world) cloneRequest(v *volume.Volume, of taken) {
	w.mu.Lock()
	c := &clone{id: format.ID{3, byte(len(w.clones))}, snapshot: of.ID, log: w.newLog()}
	w.clones = append(w.clones, c)
	w.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	want, err := w.log.replay(w.disk, of.end, of.end), v.HoldSnapshot(ctx, of.ID, c.id, true)
	if err == nil {
		want, err = w.makeClone(ctx, c, want)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	c.want, c.deleted = want, err != nil
}

// makeClone opens the clone for the first time, writes a part of its disk, and returns what it has then.
func (w *world) makeClone(ctx context.Context, c *clone, want []byte) ([]byte, error) {
	for {
		w.mu.Lock()
		recorded := w.recorded
		w.mu.Unlock()
		v, err := w.openClone(ctx, c, &volume.Origin{Volume: w.id, Snapshot: c.snapshot, Checkpoint: recorded})
		if err != nil { // the checkpoint is not the newest any more, or not yet
			if ctx.Err() != nil {
				return nil, err
			}
			w.pause(time.Second)
			continue
		}
		return want, w.useClone(v, want)
	}
}

// useClone writes parts of the clone's disk, and to want. Most become segments of their own.
func (w *world) useClone(v *gateway, want []byte) error {
	go w.report(v.Volume, false)
	for range w.n(20) {
		at := w.n(int(w.disk/format.BlockSize)) * format.BlockSize
		p := bytes.Repeat([]byte{byte(w.n(256))}, min(len(want)-at, (1+w.n(20))*format.BlockSize))
		if err := v.Write(context.Background(), p, uint64(at)); err != nil {
			return err
		}
		copy(want[at:], p)
		w.pause(5 * w.packAfter)
	}
	v.way.settle()
	return v.Close(context.Background())
}

// openClone opens a clone. One that is new may need objects that nobody has while its origin has no gateway, so making one ends with ctx.
func (w *world) openClone(ctx context.Context, c *clone, from *volume.Origin) (*gateway, error) {
	s := w.openLog(c.id, c.log)
	o := w.options(s, s.epoch)
	o.ID, o.Origin = c.id, from
	o.Encryption = w.encryption(c.id)
	return w.openVolume(ctx, s, o, false)
}

// checkClones reads clones: some of them, or all.
func (w *world) checkClones(all bool) string {
	w.mu.Lock()
	clones := append([]*clone(nil), w.clones...)
	w.mu.Unlock()
	for _, c := range clones {
		w.mu.Lock()
		want, deleted := c.want, c.deleted
		w.mu.Unlock()
		if want == nil || deleted || !all && w.oneIn(2) {
			continue
		}
		v, err := w.openClone(context.Background(), c, nil)
		if err != nil {
			return "clone violated: open: " + err.Error()
		}
		got := make([]byte, w.disk)
		if err = v.Read(context.Background(), got, 0); err != nil || !bytes.Equal(got, want) {
			w.kill(v.Volume)
			return fmt.Sprintf("clone violated: its disk has changed; %v", err)
		}
		if err := w.useClone(v, want); err != nil {
			return "clone violated: write: " + err.Error()
		}
	}
	return ""
}

// deleteClone deletes one, whose snapshot is released sooner or later.
func (w *world) deleteClone() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.clones {
		if c.want == nil || c.deleted {
			continue
		}
		c.deleted = true
		w.store.drop(c.id)
		return
	}
}

// releaseClones says that the deleted ones need their snapshots no longer.
func (w *world) releaseClones(v *volume.Volume) error {
	w.mu.Lock()
	clones := append([]*clone(nil), w.clones...)
	w.mu.Unlock()
	for _, c := range clones {
		w.mu.Lock()
		deleted := c.deleted
		w.mu.Unlock()
		if deleted {
			if err := v.HoldSnapshot(context.Background(), c.snapshot, c.id, false); err != nil {
				return err
			}
		}
	}
	return nil
}
