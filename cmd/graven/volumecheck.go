package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// damagedObject is an object in the result of `volume check`.
type damagedObject struct {
	Object string `json:"object"`
	Place  string `json:"place"`
	Blocks int    `json:"blocks"`
	Detail string `json:"detail"`
}

func newVolumeCheck(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "check NAME",
		Short: "Read all that a volume's store has, and list what is damaged",
		Long: `Read all that a volume's store has, its snapshots too, and list objects
that are damaged or missing. Nothing is changed. It can run while guests use the
volume, on any host that reaches the store; it takes as long as reading the
store takes. Of a clone, it also reads what that needs of other volumes. The
exit status is 1 if something is damaged.`,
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
			found, err := volume.Check(ctx, store, id, recorded, func(n, of int64) { done.Store(n); all.Store(of) })
			stop()
			if err != nil {
				return fmt.Errorf("check volume %s: %w", v.Name, err)
			}
			a.judgeGaps(&v, found)
			damaged := make([]damagedObject, len(found.Damaged))
			for i, d := range found.Damaged {
				damaged[i] = damagedObject{d.Object, objectPlace(v.Stores[0].URL, d.Object), d.Blocks, d.Why.Error()}
			}
			err = a.showValue(map[string]any{"volume": v.Name, "objects": found.Objects, "bytes": found.Bytes, "damaged": damaged}, func(t *table) {
				t.row("volume", v.Name)
				t.row("read", fmt.Sprintf("%s, %s", count(uint64(found.Objects), "object"), humanSize(found.Bytes)))
				t.row("damaged", len(damaged))
				if len(damaged) == 0 {
					return
				}
				t.row()
				t.row("OBJECT", "BLOCKS", "DETAIL")
				for _, d := range damaged {
					t.row(filepath.Base(filepath.Dir(d.Object))+"/"+filepath.Base(d.Object), d.Blocks, d.Detail)
				}
			})
			if err == nil && len(damaged) > 0 {
				err = damagedHint(&v, damaged)
			}
			return err
		},
	}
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
		return withHint(err, "no copy at hand has them intact: start the daemons of the others; blocks that are written again are whole, too")
	}
	return withHint(err, "put them back from the store's backup, such as %s; blocks that are written again are whole, too", damaged[0].Place)
}
