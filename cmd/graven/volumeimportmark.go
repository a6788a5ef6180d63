package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/imported"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/serving"
)

// markName is the name of the snapshot that marks an unfinished import.
const markName = "unfinished-import"

// unfinishedImport returns nil unless the disk has a part of an import.
func unfinishedImport(v *volume.Volume) *imported.Unfinished {
	var all []imported.Snapshot
	for _, s := range v.Snapshots() {
		all = append(all, imported.Snapshot{ID: s.ID, Name: s.Name, Size: s.Size})
	}
	return imported.Find(all)
}

// takeMark takes a snapshot that marks an unfinished import.
func takeMark(ctx context.Context, v *volume.Volume, id imported.ID) error {
	name := markName
	for n := 2; snapshotNamed(v, name).Name != ""; n++ {
		name = markName + "-" + strconv.Itoa(n)
	}
	_, err := v.TakeSnapshot(ctx, id, name)
	return err
}

// unmark deletes the marks of an open volume, except that of an import, which may be nil.
func unmark(ctx context.Context, g *gateway, except *imported.Unfinished) error {
	var ids []format.ID
	for _, s := range g.vol.Snapshots() {
		if imported.IsMark(s.ID) && (except == nil || except.Mark.ID != s.ID) {
			ids = append(ids, s.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	_, err := g.snaps.Delete(ctx, ids...)
	if isUnreachable(err) { // the control plane is asked only for the sake of clones, and an import does not need it otherwise
		for _, id := range ids {
			if err = g.vol.DeleteSnapshot(ctx, id); err != nil {
				break
			}
		}
	}
	return err
}

func isUnreachable(err error) bool {
	_, silent := errors.AsType[*apiclient.NoAnswerError](err)
	return silent || openapi.IsProblem(err, openapi.ProblemUnavailable)
}

// checkImport marks a volume that was created for an import and is opened for the first time, before its record ceases to say so. It keeps a gateway
// from serving a marked one, and then ends the volume.
func (g *gateway) checkImport(ctx context.Context) (err error) {
	if r := &g.record; r.UnfinishedImport != nil && r.Report == nil && r.SnapshotCount == 0 && len(g.vol.Snapshots()) == 0 && g.vol.Stats().Used == 0 {
		err = takeMark(ctx, g.vol, imported.Mark(imported.Creates))
	}
	if u := unfinishedImport(g.vol); err == nil && u != nil && !g.brief && g.tending == "" {
		err = notServed{refuseUnfinished(g.record.Name, u)}
		if rerr := g.snaps.Report(ctx, ""); rerr != nil {
			g.log.Debug("the list of snapshots was not reported", "err", rerr)
		}
	}
	if err != nil {
		g.abandon()
	}
	return err
}

// notServed ends a gateway also if that has waited for the volume: else it would keep the rollback out.
type notServed struct{ error }

func (e notServed) Unwrap() []error { return []error{e.error, serving.ErrGone} }

// refuseUnfinished returns the error for the use of a disk with a part of an import.
func refuseUnfinished(name string, u *imported.Unfinished) error {
	return withHint(fmt.Errorf("volume %s has an unfinished import: its disk has only a part of the new data", name),
		"%s; `graven volume snapshot rm %s@%s` accepts the disk as it is", importAdvice(name, u.RollbackTo), name, u.Mark.Name)
}

// importAdvice says how an unfinished import is ended.
func importAdvice(name, rollbackTo string) string {
	if rollbackTo == "" {
		return "repeat the command that was cut off, or delete the volume"
	}
	return fmt.Sprintf("repeat the import, or undo it with `graven volume snapshot rollback %s@%s`", name, rollbackTo)
}

// importText describes the unfinished import of a volume.
func importText(v *openapi.Volume) string {
	if w := v.Log.Writer; w != nil && w.Name == commandName {
		return "in progress"
	}
	return "unfinished, so the volume is not served; " + importAdvice(v.Name, v.UnfinishedImport.RollbackTo)
}

// setMark marks the volume before its disk is changed, unless an earlier import has left a mark.
func (i *importer) setMark(ctx context.Context, g *gateway, left *imported.Unfinished) error {
	if left == nil && (g.vol.Stats().Version < newestFormat || len(g.vol.Snapshots()) >= volume.MaxSnapshots) {
		note(i.err, "warning: volume %s can't have another snapshot, so nothing marks its disk as incomplete if this import is cut off", i.volume.Name)
		return nil
	}
	var err error
	switch {
	case left != nil:
	case i.created:
		err = takeMark(ctx, g.vol, imported.Mark(imported.Creates))
	case i.base.Name != "":
		err = takeMark(ctx, g.vol, imported.MarkChanges(i.base.ID))
	default:
		err = takeMark(ctx, g.vol, imported.Mark(imported.Replaces))
	}
	if i.mark = unfinishedImport(g.vol); err != nil {
		return err
	}
	return g.snaps.Report(ctx, "")
}

// giveUpFormer replaces the mark by one that does not keep the former disk, which has been emptied.
func (i *importer) giveUpFormer(ctx context.Context, g *gateway) error {
	if i.mark == nil || i.mark.RollbackTo == "" || len(g.vol.Snapshots()) >= volume.MaxSnapshots {
		return nil
	}
	note(i.err, "note: the store has little room for both the old and the new data: from here on, the import can't be undone")
	err := takeMark(ctx, g.vol, imported.MarkOverwrites(i.mark.Size))
	if i.mark = unfinishedImport(g.vol); err != nil {
		return err
	}
	return unmark(ctx, g, i.mark)
}

// rollBackHere rolls the open volume back. It takes no writes afterwards.
func (*importer) rollBackHere(ctx context.Context, g *gateway, to volume.SnapshotInfo) error {
	if err := g.vol.Rollback(ctx, to.ID); err != nil {
		return err
	}
	if err := g.snaps.Report(ctx, to.Name); err != nil {
		g.log.Warn("the journal does not have the rollback", "err", err)
	}
	return nil
}

// failed undoes an import that was refused halfway, and says what has become of the disk.
func (i *importer) failed(ctx context.Context, err error) error {
	if i.mark == nil {
		return err
	}
	if _, refused := errors.AsType[refusal](err); refused && i.mark.RollbackTo != "" {
		i.frees = time.Minute
		uerr := i.rollBack(ctx, &openapi.Snapshot{SnapshotID: format.ID(i.mark.Mark.ID).String(), Name: i.mark.Mark.Name})
		if uerr == nil {
			return fmt.Errorf("%w; the disk is as before", err)
		}
		err = fmt.Errorf("%w; the import was not undone: %w", err, uerr)
	}
	advice := hintFor("", err) + "; the disk has only a part of the import, and is not served: " + importAdvice(i.volume.Name, i.mark.RollbackTo)
	return withHint(err, "%s", strings.TrimPrefix(advice, "; "))
}
