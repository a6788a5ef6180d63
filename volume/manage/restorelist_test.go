package manage_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// begunNow returns the volume for a command whose first request is answered as it would be now.
func (c *restorable) begunNow(d *disk) *disk {
	c.t.Helper()
	first := get(apicall.Checked(c.api.GetVolumeWithResponse(c.t.Context(), d.name)))(c.t).Body
	forward := httputil.NewSingleHostReverseProxy(get(url.Parse(c.URL))(c.t))
	var answered atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/volumes/"+d.name || answered.Swap(true) {
			forward.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(first) // the command reports a failure
	}))
	c.t.Cleanup(proxy.Close)
	return &disk{managerAt(c.t, proxy.URL, "h1").WithJobs(), c.t, d.name}
}

// No agent reconciles a volume in a folder, so each list stays the backup's until a command needs it.
func TestRestoredListProvesNoAbsence(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	ctx, c := t.Context(), newRestorable(t, t.TempDir())
	all := []*disk{c.disk(1), c.disk(1), c.disk(1), c.disk(1), c.disk(1)}
	all[4].snapshot("s")
	backup := c.Backup(t)
	all[4].deleteSnapshots("s")
	for i, d := range all {
		d.snapshot("s")
		all[i] = c.begunNow(d)
	}
	c.Restore(t, backup)
	deleted, cloned, read, rolledBack, retaken := all[0], all[1], all[2], all[3], all[4]

	for what, r := range map[string]openapi.JobRequest{
		"a job that deletes it":         {Kind: openapi.JobDeleteSnapshot, Volume: deleted.name, Snapshot: "s"},
		"a job for a name that is used": {Kind: openapi.JobDeleteSnapshot, Volume: retaken.name, Snapshot: "s"},
		"a job that clones it": {
			Kind: openapi.JobClone, Volume: newName(), From: &openapi.SnapshotOf{Volume: cloned.name, Snapshot: "s"},
		},
	} {
		wantProblem(t, what, errorOf(apiclient.NewJobs(c.api).Start(ctx, r, "")), openapi.ProblemConflict)
	}
	err := errorOf(apicall.Checked(c.api.DeleteSnapshotWithResponse(ctx, deleted.name, "s", nil)))
	wantProblem(t, "a deletion without a job", err, openapi.ProblemConflict)
	content := c.URL + "/v1/volumes/" + read.name + "/snapshots/s/content"
	download := get(http.NewRequestWithContext(ctx, http.MethodGet, content, nil))(t)
	rsp := get(http.DefaultClient.Do(download))(t)
	if must(t, rsp.Body.Close()); rsp.StatusCode != http.StatusConflict {
		t.Errorf("a download: %s", rsp.Status)
	}

	for _, d := range []*disk{deleted, retaken} {
		d.deleteSnapshots("s")
		if r := get(d.Reconcile(ctx, d.name))(t); r.Record.SnapshotCount != 0 {
			t.Errorf("%d snapshots are left", r.Record.SnapshotCount)
		}
	}
	o := small(0)
	o.From = cloned.at("s")
	get(cloned.Create(ctx, newName(), o))(t)
	must(t, get(read.OpenSnapshot(ctx, read.at("s")))(t).Close())
	get(rolledBack.Rollback(ctx, rolledBack.at("s"), manage.RollbackOptions{}))(t)
	wantKind(t, "a snapshot that never was", errorOf(read.DeleteSnapshots(ctx, read.name, "t")), manage.ErrNotFound)
}
