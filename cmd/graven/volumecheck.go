package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// damagedObject is an object in the result of `volume check`.
type damagedObject struct {
	Object string `json:"object"`
	Place  string `json:"place"`
	Blocks int    `json:"blocks"`
	Detail string `json:"detail"`
}

// damagedCopy is an object that one copy lacks intact, in the result of `volume check`.
type damagedCopy struct {
	DaemonID string `json:"daemon_id"`
	CopyID   string `json:"copy_id"`
	Object   string `json:"object"`
	Detail   string `json:"detail"`
}

func newVolumeCheck(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "check NAME",
		Short: "Read all of a volume's objects, and list the damaged ones",
		Long: `Read all of a volume's objects, including those of its snapshots, and list the
objects that are damaged or missing. The command can run while guests use the
volume, on any host that can reach the store. For a clone, it also reads the
objects that the clone shares with its origins.

On the cluster's own disks, it reads every complete copy. An object that is bad
in one copy is listed with that copy's daemon, and is then repaired from the
other copy, usually within a minute. Nothing else is changed.

The exit status is 1 if something is damaged or missing, even in only one copy.`,
		Example: `  graven volume check v1`,
		Args:    exactly("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			api, err := a.client()
			if err != nil {
				return err
			}
			v, err := findVolume(ctx, api, args[0])
			if err != nil {
				return err
			}
			store, err := a.openStore(ctx, api, &v)
			if err != nil {
				return err
			}
			defer func() { _ = store.Close() }() // nothing was written
			id, _ := format.ParseID(v.VolumeID)
			recorded := ""
			if v.Report != nil {
				recorded = v.Report.Checkpoint
			}
			var done, all atomic.Int64
			stop := a.showWhile(func() string {
				return fmt.Sprintf("checking %s: %s of %s read", v.Name, humanSize(done.Load()), humanSize(all.Load()))
			})
			found := &volume.Checked{}
			if !lacksCopies(ctx, store, &v) {
				found, err = volume.Check(ctx, store, id, recorded, func(n, of int64) { done.Store(n); all.Store(of) })
			}
			stop()
			if err != nil {
				return fmt.Errorf("check volume %s: %w", v.Name, err)
			}
			if from := v.ClonedFrom; from != nil && found.Objects == 0 {
				note(a.err, "note: the clone %s has never been served, so its data is still that of %s: check that volume", v.Name, from.Volume)
			}
			a.judgeGaps(&v, found)
			damaged := make([]damagedObject, len(found.Damaged))
			for i, d := range found.Damaged {
				damaged[i] = damagedObject{d.Object, objectPlace(v.Stores[0].URL, d.Object), d.Blocks, d.Why.Error()}
			}
			inCopies := a.judgeCopies(&v, found)
			result := map[string]any{"volume": v.Name, "objects": found.Objects, "bytes": found.Bytes, "damaged": damaged, "damaged_copies": inCopies}
			err = a.showValue(result, func(t *table) {
				t.row("volume", v.Name)
				t.row("read", fmt.Sprintf("%s, %s", count(uint64(found.Objects), "object"), humanSize(found.Bytes)))
				t.row("damaged", len(damaged))
				damageRows(t, damaged, inCopies)
			})
			switch {
			case err == nil && len(damaged) > 0:
				return damagedHint(&v, damaged)
			case err == nil && len(inCopies) > 0:
				return withHint(fmt.Errorf("the copy on %s has damaged or missing objects", inCopies[0].DaemonID),
					"no data is lost: another copy has them, and they are being repaired from it; check again in a minute")
			}
			return err
		},
	}
}

// lacksCopies reports whether a volume's copies have yet to be made, by its first gateway.
func lacksCopies(ctx context.Context, store objects.Store, v *openapi.Volume) bool {
	if !inCluster(v) || v.Report != nil || slices.ContainsFunc(v.Copies, func(c openapi.VolumeCopy) bool { return c.Complete }) {
		return false
	}
	return errors.Is(store.List(ctx, v.VolumeID+"/", func(string, int64) error { return nil }), copies.ErrNoCopy)
}

// damageRows lists the objects that no copy has intact, and those that are bad in one copy.
func damageRows(t *table, damaged []damagedObject, inCopies []damagedCopy) {
	short := func(object string) string { return filepath.Base(filepath.Dir(object)) + "/" + filepath.Base(object) }
	if len(inCopies) > 0 {
		t.row("bad in one copy", len(inCopies))
	}
	if len(damaged) > 0 {
		t.row()
		t.row("OBJECT", "BLOCKS", "DETAIL")
	}
	for _, d := range damaged {
		t.row(short(d.Object), d.Blocks, d.Detail)
	}
	if len(inCopies) > 0 {
		_ = t.w.Flush()
		t.row()
		t.row("COPY ON", "OBJECT", "DETAIL")
	}
	for _, d := range inCopies {
		t.row(d.DaemonID, short(d.Object), d.Detail)
	}
}

// judgeCopies returns what is bad in single copies. It leaves out missing segments that a crashed gateway may not have finished storing.
func (a *app) judgeCopies(v *openapi.Volume, found *volume.Checked) []damagedCopy {
	for _, c := range found.Unread {
		note(a.err, "note: the copy on %s was not checked: %v", c.Daemon, c.Why)
	}
	finished := v.State == openapi.VolumeServed || v.Report != nil && v.Report.UnstoredBytes == 0
	all := []damagedCopy{}
	for _, d := range found.Copies {
		missing, detail := errors.Is(d.Why, objects.ErrNotExist), "damaged"
		if missing {
			detail = "missing"
		}
		if d.Recent && missing && !finished {
			note(a.err, "note: the copy on %s does not have %s, and the log may still have it. Check again after the volume has been served.", d.Daemon, d.Object)
			continue
		}
		all = append(all, damagedCopy{d.Daemon, d.Copy.String(), d.Object, detail})
	}
	return all
}

// judgeGaps counts segments that are missing before later ones as damaged, unless the volume's log may still have them.
func (a *app) judgeGaps(v *openapi.Volume, found *volume.Checked) {
	if v.State != openapi.VolumeServed && v.Report != nil && v.Report.UnstoredBytes == 0 {
		found.Damaged = append(found.Damaged, found.Gaps...)
		return
	}
	for _, d := range found.Gaps {
		note(a.err, "note: the store does not have %s, and the log may still have it. Check again after the volume's gateway has been stopped, or started and stopped.",
			objectPlace(v.Stores[0].URL, d.Object))
	}
}

// damagedHint says what to do. A gateway has the map in memory, and writes all of it with each checkpoint.
func damagedHint(v *openapi.Volume, damaged []damagedObject) error {
	err := errors.New("objects of the volume are damaged or missing")
	isNewestCheckpoint := func(d damagedObject) bool {
		kind := filepath.Base(filepath.Dir(d.Object))
		return (kind == "c" || kind == "d") && v.Report != nil && filepath.Base(d.Object) == v.Report.Checkpoint
	}
	if i := slices.IndexFunc(damaged, isNewestCheckpoint); i >= 0 && v.State == openapi.VolumeServed {
		return withHint(err, "don't stop the volume's gateway: without %s, the next one may not open the disk. `graven volume snapshot create %s@NAME` has it write a new checkpoint; then check again",
			damaged[i].Place, v.Name)
	}
	if inCluster(v) {
		return withHint(err, "no available copy has them intact: start the daemons with the other copies; overwriting a block also repairs it")
	}
	return withHint(err, "put them back from the store's backup, such as %s; overwriting a block also repairs it", damaged[0].Place)
}
