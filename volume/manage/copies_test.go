package manage_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/manage"
)

// awaitCopies returns when a volume wants n copies, and has n complete copies.
func (c *restorable) awaitCopies(name string, n int) (v *openapi.Volume) {
	c.t.Helper()
	await.NoError(c.t, func() error {
		v = get(apicall.Checked(c.api.GetVolumeWithResponse(c.t.Context(), name)))(c.t).JSON200
		if int(v.WantedCopies) != n || len(v.Copies) != n || slices.ContainsFunc(v.Copies, func(c openapi.VolumeCopy) bool { return !c.Complete || c.Bytes == 0 }) {
			return fmt.Errorf("%d copies are wanted: %+v", v.WantedCopies, v.Copies)
		}
		return nil
	})
	return v
}

func TestThreeCopiesOutlastRestores(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	c := newRestorable(t, apicall.ClusterStore)
	d := c.disk(1)
	backup := c.Backup(t)
	get(d.Set(t.Context(), d.name, manage.SetOptions{Copies: 3}))(t)
	before := c.awaitCopies(d.name, 3).Copies
	d.snapshot("s")
	clone := c.clone(d.at("s"))
	clone.fill(2, 0, 4096)
	id := c.awaitCopies(clone.name, 3).VolumeID

	c.Restore(t, backup)
	if after := c.awaitCopies(d.name, 3).Copies; !slices.EqualFunc(before, after, func(a, b openapi.VolumeCopy) bool { return a.CopyID == b.CopyID }) {
		t.Errorf("a copy was removed and rebuilt: %+v, then %+v", before, after)
	}
	c.awaitUnknown(id)
	must(t, c.adopt(id, clone.name))
	c.awaitCopies(clone.name, 3)
}

// A restore of etcd can forget a volume at any step of its repair. The agent's other repairs wait for that repair.
func TestRepairOfAForgottenVolumeEnds(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	c := newRestorable(t, apicall.ClusterStore)
	proxy := httputil.NewSingleHostReverseProxy(get(url.Parse(c.URL))(t))
	backup, restored := c.Backup(t), make(chan struct{})
	var volumes []string
	for range 10 {
		volumes = append(volumes, c.disk(1).volumeID())
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var begun, ended sync.WaitGroup
	for step, id := range volumes {
		begun.Add(1)
		var requests atomic.Int64
		arrived := sync.OnceFunc(begun.Done)
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if int(requests.Add(1)) > step+2 {
				arrived()
				<-restored
			}
			proxy.ServeHTTP(w, r)
		}))
		t.Cleanup(api.Close)
		m := managerAt(t, api.URL, "h1")
		ended.Go(func() {
			defer arrived()
			if err := m.RepairCopies(ctx, id, "agent"); ctx.Err() != nil {
				t.Errorf("step %d: the repair does not end: %v", step, err)
			}
		})
	}
	begun.Wait()
	c.Restore(t, backup)
	close(restored)
	ended.Wait()
}

func TestCheckFindsAVanishedCopy(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(1<<20))
	d.fill(1, 0, 1<<20)
	gone := d.record().Copies[0]
	folder := copies.Folder(sharedCluster.Disk(gone.DaemonID), gone.CopyID)
	await.NoError(t, func() error { return os.RemoveAll(folder) }) // the agent may write into it meanwhile
	r := get(d.Check(t.Context(), d.name))(t)
	wantKind(t, "the check", r.Err(), manage.ErrDamaged)
	if len(r.Damaged) > 0 || len(r.DamagedCopies) != 1 || r.DamagedCopies[0].CopyID != gone.CopyID {
		t.Errorf("the check has found %+v and %+v", r.Damaged, r.DamagedCopies)
	}
}
