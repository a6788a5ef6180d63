package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/imported"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// freeTime is for how long a command that has opened a volume frees space before it ends.
const freeTime = time.Second

// snapshots changes the snapshots of one volume. Only the writer of the volume's log can do that: while a gateway serves the volume, the
// control plane has the gateway do it, and otherwise this process opens the volume.
type snapshots struct {
	*app
	fl       serveFlags
	api      *openapi.ClientWithResponses
	volume   openapi.Volume
	reads    bool          // the volume is opened to read a snapshot, and other commands may change it meanwhile
	rewrites bool          // the volume is opened to change what its disk holds
	upgrades bool          // the volume gets the newest format when it is opened
	frees    time.Duration // for how long space is freed after a change, beyond freeTime
}

func (a *app) snapshotsOf(ctx context.Context, fl serveFlags, name string) (*snapshots, error) {
	api, err := a.client()
	if err != nil {
		return nil, err
	}
	v, err := findVolume(ctx, api, name)
	if wasKilledHere(&v) { // to open the volume takes it over
		v.State, v.Log.Writer = openapi.VolumeIdle, nil
	}
	return &snapshots{app: a, fl: fl, api: api, volume: v}, err
}

func (c *snapshots) create(ctx context.Context, name string) (openapi.Snapshot, error) {
	if c.volume.State == openapi.VolumeServed {
		key := uuid.NewString()
		rsp, err := checked(c.api.CreateSnapshotWithResponse(ctx, c.volume.VolumeID,
			&openapi.CreateSnapshotParams{IdempotencyKey: &key}, openapi.CreateSnapshotRequest{Name: name}))
		if err == nil {
			return decoded[openapi.Snapshot](rsp.Body)
		}
		if !openapi.IsProblem(err, openapi.ProblemNotServed) {
			return openapi.Snapshot{}, olderServer(err)
		}
	}
	var made volume.SnapshotInfo
	c.upgrades = true
	err := c.open(ctx, "", func(v *volume.Volume) (err error) {
		if u := unfinishedImport(v); u != nil {
			return refuseUnfinished(c.volume.Name, u)
		}
		made, err = v.TakeSnapshot(ctx, format.ID(uuid.New()), name)
		return err
	})
	return openapi.Snapshot{
		SnapshotID: made.ID.String(), Name: made.Name, CreatedAt: made.Time.UTC(), SizeBytes: int64(made.Size), AloneBytes: int64(made.Alone),
	}, err
}

// remove deletes snapshots, and calls removed after each. If one does not exist, it deletes none.
func (c *snapshots) remove(ctx context.Context, names []string, removed func(name string)) error {
	var left []*openapi.Snapshot
	for _, name := range names {
		s, err := c.find(ctx, name)
		if err != nil {
			return err
		}
		left = append(left, s)
	}
	for ; len(left) > 0 && c.volume.State == openapi.VolumeServed; left = left[1:] {
		_, err := checked(c.api.DeleteSnapshotWithResponse(ctx, c.volume.VolumeID, left[0].SnapshotID))
		if openapi.IsProblem(err, openapi.ProblemNotServed) {
			break
		}
		if err != nil && !openapi.IsProblem(err, openapi.ProblemNotFound) { // deleted already, by this request if its first answer was lost
			return c.explain(err, left[0].Name)
		}
		removed(left[0].Name)
	}
	if len(left) == 0 {
		return nil
	}
	ids := make([]format.ID, len(left))
	for i, s := range left {
		ids[i], _ = format.ParseID(s.SnapshotID)
	}
	return c.openGateway(ctx, "", func(g *gateway) error {
		n, err := g.snaps.Delete(ctx, ids...)
		for _, s := range left[:n] {
			removed(s.Name)
		}
		if err != nil {
			return c.explain(err, left[n].Name)
		}
		return nil
	})
}

// mayRollBack returns an error while a gateway serves the volume, or a guest may wait for one: the guest would go on with what it has in memory.
func (c *snapshots) mayRollBack() error {
	if err := mayRewrite(&c.volume, ""); err != nil {
		return err
	}
	if c.volume.State != openapi.VolumeServed || c.volume.Log.Writer == nil {
		return nil
	}
	w := c.volume.Log.Writer
	if w.Name == commandName {
		return inCommand(&c.volume)
	}
	return withHint(fmt.Errorf("volume %s is served by %s since %s, and can't be rolled back meanwhile", c.volume.Name, writerText(w), stamp(w.Since)),
		"stop the guest, then that gateway; after the rollback, start the gateway and the guest again")
}

func (c *snapshots) rollBack(ctx context.Context, to *openapi.Snapshot) error {
	c.rewrites = true
	marked := false
	err := c.open(ctx, to.Name, func(v *volume.Volume) error {
		id, _ := format.ParseID(to.SnapshotID)
		marked = slices.ContainsFunc(v.Snapshots(), func(s volume.SnapshotInfo) bool { return imported.IsMark(s.ID) })
		return v.Rollback(ctx, id)
	})
	if err == nil && marked { // the disk is whole again
		err = c.openGateway(ctx, "", func(g *gateway) error { return unmark(ctx, g, nil) })
	}
	return c.explain(err, to.Name)
}

// find returns the snapshot of this name or ID.
func (c *snapshots) find(ctx context.Context, name string) (*openapi.Snapshot, error) {
	rsp, err := checked(c.api.ListSnapshotsWithResponse(ctx, c.volume.VolumeID))
	if err != nil {
		return nil, olderServer(err)
	}
	list, err := decoded[openapi.SnapshotList](rsp.Body)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(list.Items, func(s openapi.Snapshot) bool { return s.Name == name || s.SnapshotID == name })
	if i < 0 {
		return nil, c.explain(volume.ErrNoSnapshot, name)
	}
	return &list.Items[i], nil
}

// open opens the volume in this process for a change, and reports the new list. rolledBackTo is for the journal.
func (c *snapshots) open(ctx context.Context, rolledBackTo string, change func(*volume.Volume) error) error {
	return c.openGateway(ctx, rolledBackTo, func(g *gateway) error { return change(g.vol) })
}

func (c *snapshots) openGateway(ctx context.Context, rolledBackTo string, change func(*gateway) error) error {
	log, err := newLogger(c.logTo(), "warn")
	if err != nil {
		return err
	}
	g := gateway{app: c.app, serveFlags: c.fl, log: log, brief: true, rewrites: c.rewrites, upgrade: c.upgrades}
	return g.with(ctx, c.volume.VolumeID, func() error {
		if c.upgrades && hasOldFormat(&g.record) {
			note(c.err, "Volume %s now has the format that snapshots need. Releases before 0.3.0 can't serve it any more.", g.record.Name)
		}
		var stop func()
		if c.reads {
			stop = g.doTasks(ctx)
		} else {
			stop = runAside(ctx, g.report.Run) // what a long import overwrites is deleted after its reports
		}
		err := change(&g)
		stop()
		if err == nil {
			if rerr := g.snaps.Report(ctx, rolledBackTo); rerr != nil {
				log.Warn("the control plane does not know of this yet; the volume's next gateway reports it", "err", rerr)
			}
			c.free(ctx, &g)
		}
		return errors.Join(err, g.close(context.WithoutCancel(ctx)))
	})
}

// free frees space for a while, since a volume that gets backups may never have a gateway that stays.
func (c *snapshots) free(ctx context.Context, g *gateway) {
	ctx, cancel := context.WithTimeout(ctx, freeTime+c.frees)
	defer cancel()
	stop := g.showWhile(func() string { return "freeing space in the store: " + humanSize(g.vol.Stats().Freeing) + " left" })
	defer stop()
	if err := g.vol.Tidy(ctx, g.report.Record); err != nil {
		g.log.Debug("not all space is freed; the next command or gateway frees the rest", "err", err)
	}
}

// explain adds what to do to the error of a change of a snapshot.
func (c *snapshots) explain(err error, name string) error {
	v := c.volume.Name
	old := c.volume.Report != nil && c.volume.Report.FormatVersion > 0 && c.volume.Report.FormatVersion < newestFormat
	switch {
	case errors.Is(err, volume.ErrNoSnapshot):
		return withHint(fmt.Errorf("volume %s has no snapshot %s", v, name), "`graven volume snapshot ls %s` lists them", v)
	case errors.Is(err, volume.ErrFull):
		return withHint(err, "delete snapshots (`graven volume snapshot ls %s`) or other volumes, or give the store more room; then repeat the command", v)
	case errors.Is(err, volume.ErrSnapshotExists), openapi.IsProblem(err, openapi.ProblemNameTaken):
		return withHint(fmt.Errorf("volume %s has a snapshot %s already", v, name), "choose another name, or delete the existing snapshot with `graven volume snapshot rm %s@%s`", v, name)
	case openapi.IsProblem(err, openapi.ProblemGatewaySilent):
		return withHint(err, "if its gateway, or the API server that the gateway uses, is older than 0.4.0, upgrade and restart it; if the gateway has crashed, repeat the command when its lease has expired")
	case old && (openapi.IsProblem(err, openapi.ProblemConflict) || errors.Is(err, volume.ErrSnapshots)):
		return withHint(err, "the volume has the format of release 0.2.0: stop its gateway, run `graven volume upgrade %s`, and start it again", v)
	case c.volume.SnapshotCount >= volume.MaxSnapshots && (openapi.IsProblem(err, openapi.ProblemConflict) || errors.Is(err, volume.ErrSnapshots)):
		return withHint(err, "delete some first: `graven volume snapshot ls %s` lists them, and `graven volume snapshot rm` takes several", v)
	}
	return err
}

// hasOldFormat reports whether a volume's record says that it has the format of an older release. Gateways of that one report no format.
func hasOldFormat(v *openapi.Volume) bool {
	if v.Report == nil {
		return v.InitialFormat < newestFormat
	}
	return v.Report.FormatVersion < newestFormat
}

// olderServer explains why a server does not find what is there.
func olderServer(err error) error {
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return withHint(err, "if the volume is still there, the API server is too old for this command: upgrade it")
	}
	return err
}

// snapshotNames returns how a begun argument VOLUME@SNAPSHOT can go on.
func snapshotNames(ctx context.Context, api *openapi.ClientWithResponses, begun snapshotName, named bool) (names []string) {
	if !named {
		for _, v := range volumeNames(ctx, api) {
			names = append(names, v+"@")
		}
		return names
	}
	rsp, err := checked(api.ListSnapshotsWithResponse(ctx, begun.volume))
	if err != nil {
		return nil
	}
	list, _ := decoded[openapi.SnapshotList](rsp.Body)
	for _, s := range list.Items {
		names = append(names, snapshotName{begun.volume, s.Name}.String())
	}
	return names
}
