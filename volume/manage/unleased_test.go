package manage_test

import (
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// A gateway that the API no longer hears goes on serving, and no operation takes the volume from it.
func TestGatewayWithoutALeaseKeepsItsVolume(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a lease")
	}
	t.Parallel()
	d, ctx := newDisk(t, small(1<<20)), t.Context()
	get(d.CreateSnapshot(ctx, d.at("a")))(t)
	m, cut := managerBehindAProxy(t)
	v := (&disk{m, t, d.name}).open(socketIn(t))
	awaitState := func(state openapi.VolumeState) {
		await.Until(t, "the volume is "+string(state), func() bool { return get(d.Find(ctx, d.name))(t).State == state })
	}
	cut(true)
	awaitState(openapi.VolumeIdle)
	other := d.on("h2")
	get(other.RemoveHost(ctx, d.name, "h1", ""))(t)
	for what, err := range map[string]error{
		"snapshot":          errorOf(other.CreateSnapshot(ctx, d.at("b"))),
		"roll back":         errorOf(other.Rollback(ctx, d.at("a"), manage.RollbackOptions{})),
		"delete a snapshot": errorOf(other.DeleteSnapshots(ctx, d.name, "a")),
		"grow":              errorOf(other.Resize(ctx, d.name, 2<<20, manage.ResizeOptions{})),
		"open":              errorOf(other.Open(ctx, d.name, socketIn(t))),
		"rename":            errorOf(other.Rename(ctx, d.name, newName())),
		"delete":            errorOf(other.Delete(ctx, d.name, manage.DeleteOptions{Snapshots: true})),
	} {
		t.Log(what, err)
		wantKind(t, what, err, manage.ErrInUse)
	}
	get(v.WriteAt(filled(1, 4096), 0))(t)
	cut(false)
	awaitState(openapi.VolumeServed)
	get(other.CreateSnapshot(ctx, d.at("b")))(t)
}
