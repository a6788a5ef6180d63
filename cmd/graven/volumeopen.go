package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/control"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/move"
	"github.com/gravenio/graven/volume/objects"
)

// openLog opens the volume's log, which fences every earlier gateway.
func (g *gateway) openLog(ctx context.Context) error {
	if g.recovery != nil && g.recovery.newLog {
		if err := g.recovery.replaceLog(ctx, g); err != nil {
			return err
		}
	}
	log := g.record.Log.Name
	r := replog.OpenRequest{
		Log: log, Volume: true, Clone: g.record.ClonedFrom != nil, Host: g.hostname, HostEntry: g.as.Entry, Writes: g.as.Writes,
		Takeover: g.takeover, TakeoverFrom: cmp.Or(g.as.From, g.lock.left(g.record.VolumeID).WriterID),
	}
	short, err := g.planMemory()
	if err != nil {
		return err
	}
	o := replog.Options{ReplaceAfter: g.replaceAfter, Log: g.log, Short: short}
	if o.ReplaceAfter <= 0 {
		o.ReplaceAfter = -1
	}
	who := control.GatewayName
	switch {
	case g.tending != "":
		who, r.Recovering = g.tending, true // any gateway takes the log over
	case g.brief:
		who, r.KeepsClones, r.Rewrites = commandName, true, g.rewrites
	default:
		r.Socket = g.lock.socket
	}
	open := logOpenOf(g.api, g.reach, who, r, o)
	open.control = recordedOpen{open.control, g}
	if g.recovery != nil {
		open.acceptLoss = func(quiet func(), refuse context.CancelCauseFunc) func(context.Context, core.Loss) bool {
			return g.recovery.acceptLoss(g, quiet, refuse)
		}
	}
	g.writer, err = g.app.openLog(ctx, open)
	switch {
	case errors.Is(err, replog.ErrInUse):
		return g.inUse(ctx, err)
	case lacksReplicas(err) && g.brief && errors.Is(context.Cause(ctx), errSignal): // the replicas may have had no time to answer
		return context.Cause(ctx)
	case lacksReplicas(err):
		return withHint(err, "restart those daemons; if too many are permanently lost, run `graven volume recover %s`, and add --new-log if all are", g.record.Name)
	}
	return err
}

// recordedOpen writes down who serves the volume as soon as the control plane has granted it. The replicas may take long to
// open, and a gateway that is killed meanwhile must not keep the next one out until its lease expires.
type recordedOpen struct {
	replog.Control
	g *gateway
}

// Open implements replog.Control.
func (c recordedOpen) Open(ctx context.Context, r replog.OpenRequest) (replog.Grant, error) {
	// The control plane may have granted the log when a signal comes, so its answer gets a moment.
	asking, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = sleep(asking, time.Second); cancel() })()
	grant, err := c.Control.Open(asking, r)
	if err != nil {
		return grant, err
	}
	if err := c.g.lock.record(c.g.record.VolumeID, func(r *gatewayRecord) { r.WriterID = grant.Writer }); err != nil {
		return replog.Grant{}, errors.Join(err, c.Close(ctx, grant)) // else the next gateway would have to wait for the lease
	}
	return grant, nil
}

// inUse says who has the volume.
func (g *gateway) inUse(ctx context.Context, err error) error {
	if v, ferr := findVolume(ctx, g.api, g.record.VolumeID); ferr == nil && v.Log.Writer != nil {
		if v.Log.Writer.Name == commandName && g.brief {
			return inCommand(&v)
		}
		err = fmt.Errorf("volume %s is served by %s since %s", v.Name, writerText(v.Log.Writer), stamp(v.Log.Writer.Since))
	}
	if g.brief {
		return withHint(err, "stop that gateway; if it has crashed, wait until its lease expires")
	}
	return withHint(err, "stop that gateway; if it has crashed, wait until its lease expires; if its host is gone, add --takeover")
}

func (g *gateway) openVolume(ctx context.Context) error {
	metrics := newVolumeMetrics(g.record.Name)
	grant := g.writer.Grant()
	id, ok := format.ParseID(g.record.VolumeID)
	if !ok {
		return fmt.Errorf("volume %s has the ID %q, which is no UUID", g.record.Name, g.record.VolumeID)
	}
	var read atomic.Pointer[string]
	stop := g.showWhile(func() string {
		if text := read.Load(); text != nil {
			return *text
		}
		return "opening volume " + g.record.Name
	})
	defer stop()
	who := control.Gateway{
		Volume: g.record.VolumeID, WriterID: grant.Writer, Epoch: grant.Term.Epoch, Nonce: fmt.Sprintf("%016x", grant.Term.Nonce),
	}
	g.who = who
	for _, c := range g.copies {
		c.Serve(who)
	}
	if own := g.own(); own != nil {
		g.origins.start(g, own, who)
	}
	vol, err := g.openOrRecover(ctx, volume.Options{
		Version: uint32(max(1, g.record.InitialFormat)), ID: id, Size: uint64(g.record.SizeBytes), Log: volume.LogOf(g.writer), Ring: grant.Capacity,
		Term:  format.Term{Epoch: grant.Term.Epoch, Nonce: grant.Term.Nonce},
		Store: g.store, Logger: g.log, Observe: metrics.observe, Reports: true, Upgrade: g.upgrade, CollectRate: int(g.collectRate),
		Memory: g.memory, Rested: freeMemory, Shorten: g.shorten,
		Progress: func(done, of int) {
			text := fmt.Sprintf("opening volume %s: %d of %d objects read", g.record.Name, done, of)
			read.Store(&text)
		},
	})
	if damage := (*volume.DamagedError)(nil); errors.As(err, &damage) {
		return g.notOpened(ctx, who, damage)
	}
	if errors.Is(err, volume.ErrLogBehind) && g.record.Adopting {
		return withHint(fmt.Errorf("the adoption of volume %s is not finished", g.record.Name), "repeat `graven volume adopt %s`", g.record.Name)
	}
	if errors.Is(err, volume.ErrLogBehind) {
		return withHint(fmt.Errorf("open volume %s: %w", g.record.Name, err), "`graven volume recover %s` opens the disk as the store has it", g.record.Name)
	}
	if errors.Is(err, move.ErrElsewhere) {
		return withHint(fmt.Errorf("open volume %s: etcd was restored to a state from before a move: %w", g.record.Name, err),
			"nothing is lost: `graven volume set %s --store` records where it is now", g.record.Name)
	}
	if err != nil {
		return fmt.Errorf("open volume %s: %w", g.record.Name, err)
	}
	g.vol = vol
	g.opened.Store(vol)
	g.report = control.New(g.api, who, vol.Stats, g.log)
	g.report.Copying(g.progress)
	metrics.stats, metrics.copying, g.stats = vol.Stats, g.progress, metrics
	g.snaps = control.NewSnapshots(g.api, who, vol, g.report.Now, g.log)
	g.snaps.Moving(g.follow)
	g.emptyFormer(ctx)
	g.report.Recorded(func(ctx context.Context) (*openapi.Volume, error) {
		v, err := findVolume(ctx, g.api, g.record.VolumeID)
		return &v, err
	}, vol.Reported)
	return nil
}

// openOrRecover opens the volume's disk, after a recovery if one is wanted and needed.
func (g *gateway) openOrRecover(ctx context.Context, o volume.Options) (*volume.Volume, error) {
	v, err := g.openDisk(ctx, o)
	if g.adopts != nil && errors.Is(err, volume.ErrLogBehind) && o.Log.Tail() == 0 {
		if err := g.adopts(ctx, o); err != nil {
			return nil, err
		}
		return g.openDisk(ctx, o)
	}
	if g.recovery == nil || !errors.Is(err, volume.ErrLogBehind) && !errors.Is(err, volume.ErrDamaged) {
		return v, err
	}
	if err := g.recovery.run(ctx, g, o); err != nil {
		return nil, err
	}
	return g.openDisk(ctx, o)
}

// notOpened tells the control plane and the user about an object without which the volume can't be opened.
func (g *gateway) notOpened(ctx context.Context, who control.Gateway, damage *volume.DamagedError) error {
	last := g.record.Report
	if v, err := findVolume(ctx, g.api, g.record.VolumeID); err == nil { // the gateway before may have reported since
		last = v.Report
	}
	if err := control.NotOpened(ctx, g.api, who, last, damage); err != nil {
		g.log.Warn("the control plane did not take the report on the damage: `graven status` does not show it", "err", err)
	}
	err := fmt.Errorf("open volume %s: can't use object %s in its store: %w", g.record.Name, damage.Object, damage.Why)
	if inCluster(&g.record) {
		return withHint(err, "start the daemons that have copies of the volume (see `graven volume show %s`), then serve it again. If they are lost, `graven volume recover %s` opens the disk as it was before",
			g.record.Name, g.record.Name)
	}
	if errors.Is(err, objects.ErrRefused) {
		return withHint(err, "nothing is lost: make %s a file that the gateway's user can read, then serve the volume again", objectPlace(g.record.Stores[0].URL, damage.Object))
	}
	return withHint(err,
		"put %s back from the store's backup, then serve the volume again: nothing is lost by waiting. Without a backup, `graven volume recover %s` opens the disk as it was before",
		objectPlace(g.record.Stores[0].URL, damage.Object), g.record.Name)
}

// objectPlace returns where an object of a store is, as other programs write it: a path, or a URL in S3.
func objectPlace(store, name string) string {
	where, err := objects.ParseLocation(store)
	switch {
	case err != nil: // not for a store that was opened
		return name
	case where.Dir != "":
		return filepath.Join(where.Dir, name)
	}
	return "s3://" + path.Join(where.Bucket, where.Prefix, name)
}
