package gateway

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway/control"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/internal/move"
)

// Monitor measures a volume while a [Server] has it open.
type Monitor interface {
	// Observe is called after each request, from any goroutine. It must not block, or keep its argument.
	Observe(*volume.Request)
	// Opened is called when the volume is open. The arguments can be used until Closed is called.
	Opened(stats func() volume.Stats, copying func() mirror.Progress, log *replog.Writer)
	// Closed is called before the volume is closed.
	Closed()
}

// openVolume opens the volume on the open log, and connects it to the control plane.
func (g *Gateway) openVolume(ctx context.Context) error {
	id, ok := format.ParseID(g.Record.VolumeID)
	if !ok {
		return fmt.Errorf("volume %s has the ID %q, which is no UUID", g.Record.Name, g.Record.VolumeID)
	}
	var read atomic.Pointer[feedback.Progress]
	read.Store(&feedback.Progress{Text: "opening volume " + g.Record.Name})
	defer g.Feedback.Track(feedback.Open, func() feedback.Progress { return *read.Load() })()

	grant := g.writer.Grant()
	g.who = control.Gateway{
		Volume: g.Record.VolumeID, WriterID: grant.Writer, Epoch: grant.Term.Epoch, Nonce: fmt.Sprintf("%016x", grant.Term.Nonce),
	}
	for _, c := range g.copies {
		c.Serve(g.who)
	}
	if own := g.own(); own != nil {
		g.origins.start(g, own, g.who)
	}
	o := volume.Options{
		ID: id, Size: uint64(g.Record.SizeBytes), Log: volume.LogOf(g.writer), Ring: grant.Capacity,
		Term:  format.Term{Epoch: grant.Term.Epoch, Nonce: grant.Term.Nonce},
		Store: g.volumeStore(), Logger: g.Logger, Reports: true, CollectRate: int(g.CollectRate), Memory: g.memory,
		FullSnapshots: g.o.Mode == serve && g.o.server.o.FullSnapshots,
		PageCache:     g.o.Mode == serve && g.o.server.o.PageCache,
		NoStaging:     g.o.Mode == serve && g.o.server.o.NoStaging,
		Progress: func(done, of int) {
			text := fmt.Sprintf("opening volume %s: %d of %d objects read", g.Record.Name, done, of)
			read.Store(&feedback.Progress{Text: text, Done: int64(done), Left: int64(of - done)})
		},
	}
	if g.Dedicated {
		o.Rested = freeMemory
		g.Memory.tight.Do(keepHeapTight)
	}
	o.Observe, o.Encryption = g.observe, g.Encryption(&g.Record)
	o.Encryption.Lazy = !g.needsKeys()
	o.Tight, o.Share, o.Turn = g.isTight, g.share, g.turn
	o.Compress, o.Degraded, o.Admit = g.Record.Spec.Compress, g.isDegraded, g.admit
	o.MissingWrites = (&missingWrites{g: g}).decide
	vol, err := g.openOrRecover(ctx, o)
	if errors.Is(err, move.ErrElsewhere) {
		g.noteMoved(ctx, &g.Record)
	}
	if err != nil {
		return g.explainOpen(ctx, err)
	}
	g.Volume = vol
	g.opened.Store(vol)
	g.Reporter = control.New(g.API, g.who, vol.Stats, g.Logger)
	g.Reporter.Copying(g.Copying)
	g.Snapshots = control.NewSnapshots(g.API, g.who, vol, g.Reporter.Now, g.Logger)
	g.Snapshots.Moving(g.follow)
	if g.o.Mode == serve {
		g.Snapshots.Freezing(g.o.server.o.FreezeSocket, g.Record.Name, g.reportThaw)
		if g.Record.Protection != nil { // or else it has never had a policy
			g.Snapshots.MayBeFrozen()
		}
	}
	g.Snapshots.Reconciling(func(ctx context.Context) error {
		_, err := g.reconcile(ctx)
		return err
	})
	g.emptyFormer(ctx)
	g.Reporter.Recorded(func(ctx context.Context) (*openapi.Volume, error) {
		v, err := g.Find(ctx, g.Record.VolumeID)
		return &v, err
	}, vol.Reported)
	return nil
}

// observe is called after each request. Only small requests of guests say whether a rebuild delays them.
func (g *Gateway) observe(r *volume.Request) {
	const small = 64 << 10
	if g.o.Mode == serve && r.Bytes <= small && r.Err == nil {
		g.latency.Observe(r.Took - r.Wait)
	}
	if g.meter != nil {
		g.latency.NoteRequest()
		g.meter.count(r)
	}
	if g.monitor != nil {
		g.monitor.Observe(r)
	}
}

// openOrRecover opens the volume's disk, after a recovery if the options allow a recovery and the disk needs it.
func (g *Gateway) openOrRecover(ctx context.Context, o volume.Options) (*volume.Volume, error) {
	v, err := g.openDisk(ctx, o)
	if g.o.Adopt != nil && errors.Is(err, volume.ErrLogBehind) && o.Log.Tail() == 0 {
		adopted := o
		if g.Record.ClonedFrom != nil {
			adopted.Origin = &volume.Origin{}
		}
		if err := g.o.Adopt(ctx, adopted); err != nil {
			return nil, err
		}
		return g.openDisk(ctx, o)
	}
	if g.o.Recovery == nil || !errors.Is(err, volume.ErrLogBehind) && !errors.Is(err, volume.ErrDamaged) {
		return v, err
	}
	if err := g.o.Recovery.run(ctx, g, o, err); err != nil {
		return nil, err
	}
	return g.openDisk(ctx, o)
}
