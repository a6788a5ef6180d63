package sim

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/move"
	"github.com/gravenio/graven/volume/internal/staging"
)

// witness is a gateway's store. It tells the model of the log what the pieces of stages have, because their records don't.
type witness struct {
	*move.Store
	log *history
}

// pieceAt is where a piece is.
type pieceAt struct {
	stage format.Number
	block uint32
}

// NewStage implements staging.Store.
func (w witness) NewStage(n format.Name, blocks int) staging.Stage {
	write := w.Store.NewStage(n, blocks)
	if write == nil {
		return nil
	}
	return func(ctx context.Context, p staging.Piece) error {
		w.log.mu.Lock()
		if w.log.pieces == nil {
			w.log.pieces = map[pieceAt][]byte{}
		}
		w.log.pieces[pieceAt{n.Number, uint32(p.Block)}] = slices.Clone(p.Data)
		w.log.mu.Unlock()
		return write(ctx, p)
	}
}

// pieceOf returns what a record names; false unless it is a staged write.
func pieceOf(r *record) (pieceAt, bool) {
	c, _ := format.DecodeChange(r.Meta, r.Length)
	if c.Op != format.OpStaged {
		return pieceAt{}, false
	}
	s, err := format.DecodeStaged(r.payload, uint64(c.Length)/format.BlockSize)
	must(err)
	return pieceAt{s.Stage, s.Block}, true
}

// data returns what a record writes. The log's lock is held.
func (h *history) data(r *record) []byte {
	if at, ok := pieceOf(r); ok {
		return h.pieces[at]
	}
	return r.payload
}

// stagesFrom returns the stages that the records from an LSN on name.
func (h *history) stagesFrom(volume format.ID, lsn uint64) (names []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := len(h.records) - 1; i >= 0 && h.records[i].LSN >= lsn; i-- {
		if at, ok := pieceOf(h.records[i]); ok {
			names = append(names, format.Name{Volume: volume, Kind: format.KindStage, Number: at.stage}.String())
		}
	}
	return names
}

// awaitWrites has an open wait for the copy with the intact stage, as a gateway's open does.
func awaitWrites(context.Context, int, *volume.DamagedError) (giveUp bool, _ error) {
	return false, nil
}

// crashWithRottenStage kills the resting gateway in a stream of writes, damages a stage in one copy, and reads the
// disk. Chance rarely gets there: a stage is short-lived, and needs copies without trouble.
func (w *world) crashWithRottenStage() string {
	if !w.spread || !w.staging {
		return ""
	}
	g := w.old[len(w.old)-1]
	w.burst(g.Volume)
	w.burst(g.Volume)
	w.setCurrent(nil)
	g.way.kill()
	s := w.open()
	<-time.After(time.Minute) // until nothing of that gateway is on its way
	_, head := w.log.newestHead()
	if names := w.log.stagesFrom(w.id, head.Upto); len(names) > 0 {
		w.store.spoil(names)
	}

	g, err := w.openVolume(context.Background(), s, w.options(s, s.epoch), true)
	if err != nil {
		return "open violated: " + err.Error()
	}
	w.old = append(w.old, g)
	w.ledger.reopened()
	w.setCurrent(g.Volume)
	w.read(g.Volume, 0, w.disk)
	return w.broken()
}

// burst writes enough whole blocks at once to have some of them staged.
func (w *world) burst(v *volume.Volume) {
	var running sync.WaitGroup
	for range 3 {
		running.Go(func() {
			for range w.n(12) {
				n := uint64(1+w.n(min(w.segment, 200)/3)) * format.BlockSize
				off := uint64(w.n(int(w.disk-n)/format.BlockSize)) * format.BlockSize
				p, ended := w.ledger.begin(off, n, false)
				w.end(v, v.Write(context.Background(), p, off), ended)
			}
		})
	}
	running.Wait()
}

// NewStage implements staging.Store. Unlike a true bucket, the model has stages: its worlds are a hundred times faster than those with agents.
func (c *connection) NewStage(n format.Name, blocks int) staging.Stage {
	return func(_ context.Context, p staging.Piece) error {
		if c.killed() {
			return errStore
		}
		data := string(p.Data)
		c.pause(time.Millisecond)
		if c.killed() || !c.calm && c.oneIn(60) {
			if c.oneIn(2) {
				go func() {
					c.pause(3 * time.Second)
					c.patch(n.String(), blocks, p.Block, data)
				}()
			}
			return errStore
		}
		c.patch(n.String(), blocks, p.Block, data)
		return nil
	}
}

func (b *bucket) patch(name string, blocks, first int, data string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old, ok := b.objects[name]
	if !ok {
		old = string(make([]byte, blocks*format.BlockSize))
	}
	if at := first * format.BlockSize; at+len(data) <= len(old) { // else it has been linked
		b.objects[name] = old[:at] + data + old[at+len(data):]
	}
}

// PutByRecipe implements objects.ByRecipe. A link makes the stage the segment, even if the gateway hears of an error.
func (c *connection) PutByRecipe(ctx context.Context, name string, b, recipe []byte) error {
	n, _ := format.ParseName(name)
	if l, err := format.DecodeLink(recipe, n); err == nil && !c.killed() {
		c.link(l, string(b))
	}
	return c.Put(ctx, name, b)
}

func (b *bucket) link(l *format.Link, object string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	stage, ok := b.objects[l.Stage.String()]
	if !ok { // the next gateway has deleted it
		return
	}
	if from, to := len(l.Front), len(l.Front)+l.Staged*format.BlockSize; stage[from:to] != object[from:to] {
		b.broken = fmt.Sprintf("stage %s does not have the first blocks of segment %s", l.Stage, l.Name)
	}
	b.objects[l.Stage.String()] = object
}
