package manage_test

import (
	"errors"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// A clone that an adoption has left out, because its name is taken, outlasts all its relatives.
func TestPartialAdoptionKeepsTheOtherClones(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	inBothStores(t, func(t *testing.T, c *restorable) {
		ctx, all := t.Context(), manage.DeleteOptions{Snapshots: true}
		backup, living, deleted := c.Backup(t), c.disk(1), c.disk(1)
		living.snapshot("s")
		deleted.snapshot("s")
		sibling, left := c.clone(deleted.at("s")), []*disk{c.clone(living.at("s")), c.clone(deleted.at("s"))}
		ids := map[*disk]string{}
		for _, d := range append(left, living, sibling) {
			ids[d] = d.volumeID()
			get(d.Set(ctx, d.name, manage.SetOptions{}))(t) // waits for the description
		}
		deleted.delete(all)
		c.Restore(t, backup)
		for _, id := range ids {
			c.awaitUnknown(id)
		}
		for _, d := range left {
			get(d.Create(ctx, d.name, small(4096)))(t)
		}
		must(t, errors.Join(c.adopt(ids[living], ""), c.adopt(ids[sibling], "")))

		if _, err := c.m.Delete(ctx, living.name, all); !errors.Is(err, manage.ErrLosesData) {
			t.Errorf("the deletion of the living origin: %v", err)
		}
		sibling.delete(all)
		for _, d := range left {
			d.name = newName()
			must(t, c.adopt(ids[d], d.name))
			d.want(1, 0, 4096)
		}
	})
}

// Each command is the first to look at its volume after the restore.
func TestRestoreAndDeleteAtOnce(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	inBothStores(t, func(t *testing.T, c *restorable) {
		ctx, none := t.Context(), manage.DeleteOptions{}
		unused, usedLater, deleted, grown, moved, origin := c.emptyDisk(), c.emptyDisk(), c.emptyDisk(), c.disk(1), c.disk(1), c.disk(1)
		backup := c.Backup(t)
		usedLater.fill(1, 0, 4096)
		usedLater.snapshot("s")
		deleted.delete(none)
		grown.resize(8<<20, manage.ResizeOptions{})
		get(c.m.Move(ctx, moved.name, t.TempDir()))(t)
		origin.snapshot("s")
		c.clone(origin.at("s")).delete(none)
		c.awaitRemovals()
		c.Restore(t, backup)

		deleted.delete(none)
		wantKind(t, "a volume with an unknown snapshot", errorOf(c.m.Delete(ctx, usedLater.name, none)), manage.ErrLosesData)
		wantKind(t, "a size between the recorded and the true one", errorOf(c.m.Resize(ctx, grown.name, 6<<20, manage.ResizeOptions{})), manage.ErrLosesData)
		if _, err := c.m.Delete(ctx, moved.name, none); err == nil {
			t.Error("a volume was deleted, and its objects were left in the store to which it had moved")
		}
		unused.want(0, 0, 4096)
		usedLater.want(1, 0, 4096)
		for _, daemon := range get(apicall.Checked(c.api.ListDaemonsWithResponse(ctx, nil)))(t).JSON200.Items {
			for _, one := range daemon.Store.Unlisted { // the agents had not yet removed the clone's copies
				get(c.api.RemoveStoredCopyWithResponse(ctx, daemon.DaemonID, one.CopyID))(t)
			}
		}
		await.NoError(c.t, func() error { return errorOf(c.m.Delete(ctx, origin.name, manage.DeleteOptions{Snapshots: true})) })
	})
}

// The restored record names a log that is gone, as after a forgotten `volume recover --new-log`.
func TestRestoreAndNewLog(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	c := newRestorable(t, t.TempDir())
	d := c.disk(1)
	d.snapshot("a")
	backup := c.Backup(t)
	d.deleteSnapshots("a")
	d.fill(2, 0, 4096)
	d.snapshot("b")
	d.delete(manage.DeleteOptions{KeepObjects: true, Snapshots: true})
	c.awaitRemovals()
	c.Restore(t, backup)
	get(d.Recover(t.Context(), d.name, manage.RecoverOptions{NewLog: true, Confirm: acceptLoss}))(t)
	d.want(2, 0, 4096)
}
