package gateway

import (
	"context"
	"fmt"
	"strconv"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway/serving"
)

// MarkName is the name of the snapshot that marks an unfinished import.
const MarkName = "unfinished-import"

// UnfinishedImport returns nil unless the disk has a part of an import.
func UnfinishedImport(v *volume.Volume) *imported.Unfinished {
	var all []imported.Snapshot
	for _, s := range v.Snapshots() {
		all = append(all, imported.Snapshot{ID: s.ID, Name: s.Name, Size: s.Size})
	}
	return imported.Find(all)
}

// SnapshotNamed returns the zero value if the volume has no such snapshot.
func SnapshotNamed(v *volume.Volume, name string) volume.SnapshotInfo {
	for _, s := range v.Snapshots() {
		if s.Name == name {
			return s
		}
	}
	return volume.SnapshotInfo{}
}

// TakeMark takes a snapshot that marks an unfinished import.
func TakeMark(ctx context.Context, v *volume.Volume, id imported.ID) error {
	name := MarkName
	for n := 2; SnapshotNamed(v, name).Name != ""; n++ {
		name = MarkName + "-" + strconv.Itoa(n)
	}
	_, err := v.TakeSnapshot(ctx, id, name)
	return err
}

// Unmark deletes the marks of unfinished imports, except the mark of one import, which may be nil.
func (g *Gateway) Unmark(ctx context.Context, except *imported.Unfinished) error {
	var ids []format.ID
	for _, s := range g.Volume.Snapshots() {
		if imported.IsMark(s.ID) && (except == nil || except.Mark.ID != s.ID) {
			ids = append(ids, s.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	_, err := g.Snapshots.Delete(ctx, ids...)
	if IsUnreachable(err) { // the control plane is asked only for the sake of clones, and an import does not need it otherwise
		for _, id := range ids {
			if err = g.Volume.DeleteSnapshot(ctx, id); err != nil {
				break
			}
		}
	}
	return err
}

// checkImport marks a volume that was created for an import and is opened for the first time, before its record ceases to say so. It refuses to
// serve a marked volume, and closes that volume.
func (g *Gateway) checkImport(ctx context.Context) (err error) {
	if r := &g.Record; r.UnfinishedImport != nil && r.Report == nil && r.SnapshotCount == 0 && len(g.Volume.Snapshots()) == 0 && g.Volume.Stats().Used == 0 {
		err = TakeMark(ctx, g.Volume, imported.Mark(imported.Creates))
	}
	if u := UnfinishedImport(g.Volume); err == nil && u != nil && g.o.Mode == serve {
		// ErrGone ends even a gateway that has waited for the volume, which would otherwise block
		// the rollback.
		err = fault.Mark(RefuseUnfinished(g.Record.Name, u), serving.ErrGone)
		if rerr := g.Snapshots.Report(ctx, ""); rerr != nil {
			g.Logger.Debug("the list of snapshots was not reported", "err", rerr)
		}
	}
	if err != nil {
		g.abandon()
	}
	return err
}

// RefuseUnfinished returns the error for the use of a disk with a part of an import.
func RefuseUnfinished(name string, u *imported.Unfinished) error {
	return fault.WithHint(fault.Mark(fmt.Errorf("volume %s has an unfinished import: its disk has only a part of the new data", name), ErrUnfinished),
		"%s; `graven volume snapshot rm %s@%s` accepts the disk as it is", apicall.ImportAdvice(name, u.RollbackTo), name, u.Mark.Name)
}
