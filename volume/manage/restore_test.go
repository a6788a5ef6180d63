package manage_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/manage"
)

// restorable is a cluster of one test, whose volumes are all in one store.
type restorable struct {
	*testcluster.Cluster
	t     *testing.T
	m     *manage.Manager
	api   *openapi.ClientWithResponses
	store string
}

func newRestorable(t *testing.T, store string) *restorable {
	t.Helper()
	return restorableOn(t, testcluster.Restorable(t), store)
}

func restorableOn(t *testing.T, c *testcluster.Cluster, store string) *restorable {
	t.Helper()
	return &restorable{c, t, managerAt(t, c.URL, "h1").WithJobs(), get(openapi.NewClientWithResponses(c.URL))(t), store}
}

// inBothStores runs a test on store disks, and in a folder.
func inBothStores(t *testing.T, test func(*testing.T, *restorable)) {
	t.Helper()
	for name, store := range map[string]string{"disks": apicall.ClusterStore, "folder": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newRestorable(t, store))
		})
	}
}

func skipRestoreIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("waits for heartbeats after a restore of etcd")
	}
}

// disk creates a volume whose first block has a byte.
func (c *restorable) disk(b byte) *disk {
	c.t.Helper()
	d := c.emptyDisk()
	d.fill(b, 0, 4096)
	return d
}

// emptyDisk creates a volume, and does not open it.
func (c *restorable) emptyDisk() *disk {
	c.t.Helper()
	d, o := &disk{c.m, c.t, newName()}, small(4<<20)
	o.Store = c.store
	get(d.Create(c.t.Context(), d.name, o))(c.t)
	return d
}

func (c *restorable) clone(from manage.SnapshotName) *disk {
	c.t.Helper()
	d, o := &disk{c.m, c.t, newName()}, small(0)
	o.From = from
	get(d.Create(c.t.Context(), d.name, o))(c.t)
	return d
}

// alarms returns the kinds of the alarms about a volume, or about no volume.
func (c *restorable) alarms(volume string) (kinds []openapi.AlarmKind) {
	c.t.Helper()
	for _, a := range get(apicall.Checked(c.api.GetStatusWithResponse(c.t.Context())))(c.t).JSON200.Alarms {
		if a.Volume == volume {
			kinds = append(kinds, a.Kind)
		}
	}
	return kinds
}

// awaitUnknown returns when the store lists a volume that can be adopted.
func (c *restorable) awaitUnknown(id string) {
	c.t.Helper()
	await.NoError(c.t, func() error {
		all, err := c.m.ListStore(c.t.Context(), c.store)
		if !slices.ContainsFunc(all, func(v manage.StoredVolume) bool { return v.VolumeID == id && len(v.Daemons) != 1 && v.Problem == "" }) {
			return errors.Join(err, fmt.Errorf("the store lists %+v", all))
		}
		return nil
	})
}

func (c *restorable) adopt(id, name string) error {
	o := manage.AdoptOptions{Volumes: []manage.Pick{{Volume: id, Name: name, Size: 4 << 20}}, LogCapacity: 64 << 20}
	return errorOf(c.m.Adopt(c.t.Context(), c.store, o.Quickly()))
}

func (d *disk) volumeID() string { return get(d.Find(d.t.Context(), d.name))(d.t).VolumeID }

func TestRestoreKeepsAnUnknownClone(t *testing.T) {
	t.Parallel()
	inBothStores(t, func(t *testing.T, c *restorable) {
		ctx, origin := t.Context(), c.disk(1)
		get(c.m.CreateSnapshot(ctx, origin.at("gold")))(t)
		backup := c.Backup(t)
		clone := c.clone(origin.at("gold"))
		id := clone.volumeID()
		c.Restore(t, backup)

		_, err := apicall.Checked(c.api.DeleteVolumeWithResponse(ctx, origin.name, nil, apicall.AsStep))
		if !openapi.IsProblem(err, openapi.ProblemConflict) {
			t.Errorf("a deletion through the API: %v", err)
		}
		if _, err := c.m.Delete(ctx, origin.name, manage.DeleteOptions{Snapshots: true}); !errors.Is(err, manage.ErrLosesData) {
			t.Fatalf("the deletion of the origin: %v", err)
		}
		if _, err := c.m.Move(ctx, origin.name, t.TempDir()); err == nil {
			t.Fatal("the origin was moved")
		}
		c.awaitUnknown(id)
		must(t, c.adopt(id, clone.name))
		get(c.m.Delete(ctx, origin.name, manage.DeleteOptions{Snapshots: true}))(t)
		clone.want(1, 0, 4096)
	})
}

func TestRestoreServesNoVolumeUnderItsFormerName(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	inBothStores(t, func(t *testing.T, c *restorable) {
		ctx, db, fixed := t.Context(), c.disk(1), c.disk(2)
		get(c.m.CreateSnapshot(ctx, fixed.at("s")))(t)
		backup := c.Backup(t)
		swap := func() {
			get(c.m.Rename(ctx, db.name, db.name+"-broken"))(t)
			get(c.m.Rename(ctx, fixed.name, db.name))(t)
		}
		swap()
		for range 2 { // the first restore must leave the descriptions as they are
			c.Restore(t, backup)
			if len(c.alarms(db.name)) == 0 {
				t.Error("all is well")
			}
			if v, err := c.m.Open(ctx, db.name, manage.GatewayOptions{}); err == nil {
				t.Fatal("the broken disk is served", v.Close())
			}
			for what, err := range map[string]error{
				"delete":          errorOf(c.m.Delete(ctx, fixed.name, manage.DeleteOptions{Snapshots: true})),
				"roll back":       errorOf(c.m.Rollback(ctx, fixed.at("s"), manage.RollbackOptions{})),
				"shrink":          errorOf(c.m.Resize(ctx, fixed.name, 4096, manage.ResizeOptions{Shrink: true})),
				"delete snapshot": errorOf(c.m.DeleteSnapshots(ctx, fixed.name, "s")),
			} {
				wantKind(t, what, err, manage.ErrLosesData)
			}
		}
		swap()
		db.want(2, 0, 4096)
	})
}

func TestRestoreAdoptsNoServedVolume(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	inBothStores(t, func(t *testing.T, c *restorable) {
		backup, d := c.Backup(t), c.disk(1)
		id, v := d.volumeID(), d.open(manage.GatewayOptions{})
		c.Restore(t, backup)
		c.awaitUnknown(id)
		if err := c.adopt(id, d.name); !errors.Is(err, manage.ErrInUse) {
			t.Fatalf("the adoption of a served volume: %v", err)
		}
		get(v.WriteAt(filled(2, 4096), 0))(t)
		must(t, v.Close())
		await.NoError(c.t, func() error { return c.adopt(id, d.name) })
		d.want(2, 0, 4096)
	})
}

// The gateway has started after the backup, so etcd calls its volume idle.
func TestRestoreSparesAnUnknownGateway(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	inBothStores(t, func(t *testing.T, c *restorable) {
		ctx, d := t.Context(), c.disk(1)
		backup := c.Backup(t)
		v := d.open(socketIn(t))
		c.Restore(t, backup)
		if _, err := c.m.Delete(ctx, d.name, manage.DeleteOptions{}); !errors.Is(err, manage.ErrInUse) {
			t.Fatalf("the deletion of a served volume: %v", err)
		}
		get(c.m.CreateSnapshot(ctx, d.at("s")))(t)
		get(v.WriteAt(filled(2, 4096), 0))(t)
		if state := get(c.m.Find(ctx, d.name))(t).State; state != openapi.VolumeServed {
			t.Errorf("the volume is %s", state)
		}
	})
}
