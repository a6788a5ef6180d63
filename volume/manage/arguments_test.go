package manage_test

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/volume/manage"
)

func TestCallsTakeIDs(t *testing.T) {
	t.Parallel()
	d, ctx := newDisk(t, single(8192)), untilPatienceEnds(t)
	id := d.record().VolumeID
	take := func(name string) manage.SnapshotName {
		d.fill(name[0], 0, 4096)
		r := get(d.CreateSnapshot(ctx, manage.SnapshotName{Volume: id, Snapshot: name}))(t)
		return manage.SnapshotName{Volume: id, Snapshot: r.Snapshot.SnapshotID}
	}
	a, b := take("a"), take("b")
	s := get(d.OpenSnapshot(ctx, b))(t)
	defer s.Close()
	changed, clone := int64(0), futureDisk(t)
	for extent, err := range s.Changes(ctx, a.Snapshot) {
		if changed += extent.Length; err != nil {
			t.Error(err)
		}
	}
	count := func(_, n int64) error { changed += n; return nil }
	for what, err := range map[string]error{
		"open":      get(d.Open(ctx, id, manage.GatewayOptions{}))(t).Close(),
		"export":    errorOf(d.Export(ctx, b, io.Discard, manage.ExportOptions{From: a.Snapshot})),
		"clone":     errorOf(d.Create(ctx, clone.name, manage.CreateOptions{From: a, LogCapacity: 64 << 20, Replicas: 1})),
		"roll back": errorOf(d.Rollback(ctx, a, manage.RollbackOptions{})),
		"resize":    errorOf(d.Resize(ctx, id, 16384, manage.ResizeOptions{})),
		"check":     errorOf(d.Check(ctx, id)),
		"changes":   d.Changes(ctx, b, a.Snapshot, 0, count),
	} {
		if err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	if changed != 2*4096 {
		t.Errorf("both lists of changes have %d bytes", changed)
	}
	wantKind(t, "changes from a negative offset", d.Changes(ctx, d.at("b"), "", -1, count), manage.ErrRange)
	wantKind(t, "changes of no snapshot", d.Changes(ctx, d.at(""), "", 0, count), manage.ErrNotFound)
	get(d.DeleteSnapshots(t.Context(), id, b.Snapshot))(t)
}

func TestKindsOfBadConditions(t *testing.T) {
	t.Parallel()
	ctx, missing, o := t.Context(), filepath.Join(t.TempDir(), "missing", "deep"), single(4096)
	o.Store = t.TempDir()
	d, never := newDisk(t, o), futureDisk(t)
	d.day("a", 1, 4096)
	export := d.export("a", checked(""))
	export[100]++
	create := func(o manage.CreateOptions) error { return errorOf(d.Create(ctx, never.name, o)) }
	wantKind(t, "full pools", create(manage.CreateOptions{Size: 4096, LogCapacity: 8 << 30}), manage.ErrFull)
	wantKind(t, "too few daemons", create(manage.CreateOptions{Size: 4096, Replicas: 7}), manage.ErrUnavailable)
	wantKind(t, "a damaged export", create(copyOf(file(t, export))), manage.ErrDamaged)
	wantKind(t, "a damaged export in a pipe", create(copyOf(pipe(export))), manage.ErrDamaged)
	wantKind(t, "half of an export", create(copyOf(pipe(export[:2000]))), manage.ErrDamaged)
	wantKind(t, "no disk", create(copyOf(pipe([]byte("<html>")))), manage.ErrInvalid)
	wantKind(t, "no image", create(copyOf(manage.Image{Path: missing})), manage.ErrInvalid)
	wantKind(t, "no folder for a new volume", create(manage.CreateOptions{Size: 4096, Store: missing}), manage.ErrInvalid)
	wantKind(t, "no folder to move to", errorOf(d.Move(ctx, d.name, missing)), manage.ErrInvalid)
	wantKind(t, "no folder to list", errorOf(d.ListStore(ctx, missing)), manage.ErrInvalid)
	wantKind(t, "no folder for the socket", errorOf(d.Open(ctx, d.name, manage.GatewayOptions{Socket: "/proc/missing/s"})), manage.ErrInvalid)
	wantKind(t, "a base that is not older", errorOf(d.Export(ctx, d.at("a"), io.Discard, manage.ExportOptions{From: "a"})), manage.ErrInvalid)
	d.resize(8192, manage.ResizeOptions{})
	wantKind(t, "too small an image", errorOf(d.load(file(t, randomBytes(1, 4096)), manage.ImportOptions{Replace: true})), manage.ErrInvalid)

	must(t, os.Rename(o.Store, o.Store+".away"))
	wantKind(t, "the volume's folder is gone", errorOf(d.Open(ctx, d.name, manage.GatewayOptions{})), manage.ErrUnavailable)
	wantKind(t, "the snapshot's folder is gone", errorOf(d.OpenSnapshot(ctx, d.at("a"))), manage.ErrUnavailable)
	must(t, os.Rename(o.Store+".away", o.Store))
}
