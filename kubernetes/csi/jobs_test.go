package csi

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// wholeLife creates, snapshots, clones, grows and deletes volumes in a store.
func (d *driver) wholeLife(store string) {
	ctx, ok := d.t.Context(), d.gets(codes.OK)
	first, clone := newRequest(), newRequest()
	first.Parameters["store"] = store
	clone.VolumeContentSource = &spec.VolumeContentSource{Type: &spec.VolumeContentSource_Volume{Volume: &spec.VolumeContentSource_VolumeSource{VolumeId: first.GetName()}}}
	ok(d.CreateVolume(ctx, first))
	ok(d.CreateVolume(ctx, clone))
	ok(d.ControllerExpandVolume(ctx, &spec.ControllerExpandVolumeRequest{VolumeId: clone.GetName(), CapacityRange: &spec.CapacityRange{RequiredBytes: 2 << 20}}))
	if v := get(d.m.Find(ctx, clone.GetName()))(d.t); v.SizeBytes != 2<<20 || v.ClonedFrom == nil || v.Log.CapacityBytes != 64<<20 || !strings.HasSuffix(v.Stores[0].URL, store) {
		d.t.Errorf("the grown clone is %+v", v)
	}
	snapshot := get(d.CreateSnapshot(ctx, &spec.CreateSnapshotRequest{Name: newName(), SourceVolumeId: first.GetName()}))(d.t).GetSnapshot()
	group := get(d.group(newName(), first.GetName(), clone.GetName()))(d.t)
	ok(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: first.GetName()}))
	ok(d.DeleteVolumeGroupSnapshot(ctx, &spec.DeleteVolumeGroupSnapshotRequest{GroupSnapshotId: group.GetGroupSnapshotId()}))
	ok(d.DeleteSnapshot(ctx, &spec.DeleteSnapshotRequest{SnapshotId: snapshot.GetSnapshotId()}))
	ok(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: clone.GetName()}))
	for _, name := range []string{first.GetName(), deletedPrefix + first.GetName(), clone.GetName()} {
		if _, err := d.m.Find(ctx, name); !errors.Is(err, manage.ErrNotFound) {
			d.t.Errorf("volume %s after its deletion: %v", name, err)
		}
	}
}

// without returns the address of an API that answers 404 for some paths.
func without(t *testing.T, lacks func(path string) bool) string {
	t.Helper()
	return behind(t, func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		if lacks(r.URL.Path) {
			r.URL.Path = "/v1/nothing"
		}
		forward.ServeHTTP(w, r)
	})
}

// behind returns the address of a proxy in front of the API.
func behind(t *testing.T, serve func(w http.ResponseWriter, r *http.Request, forward http.Handler)) string {
	t.Helper()
	forward := httputil.NewSingleHostReverseProxy(get(url.Parse(api))(t))
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { serve(w, r, forward) }))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// onlyControlPlane returns the address of an API that fails the test for the routes that lead to the data plane.
func onlyControlPlane(t *testing.T) string {
	t.Helper()
	return without(t, func(path string) bool {
		data := strings.HasPrefix(path, "/v1/logs") || strings.HasSuffix(path, "/copies") || path == "/v1/job-claims"
		if data {
			t.Errorf("the controller asks for %s", path)
		}
		return data
	})
}

func TestControllerNeedsOnlyTheAPI(t *testing.T) {
	t.Parallel()
	newDriver(t, optionsAt(t, onlyControlPlane(t))).wholeLife("cluster://")
}

func TestControllerDoesJobsThatNoAgentCanTake(t *testing.T) {
	t.Parallel()
	newDriver(t, optionsAt(t, api)).wholeLife(t.TempDir())
}

// A cluster takes no exclusive job for a minute after a restore of etcd.
func TestControllerWorksWithoutExclusiveJobs(t *testing.T) {
	t.Parallel()
	restored := behind(t, func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		body := get(io.ReadAll(r.Body))(t)
		r.Body = io.NopCloser(bytes.NewReader(body))
		var job struct{ Kind string }
		_ = json.Unmarshal(body, &job) // most requests are no jobs
		if r.URL.Path != "/v1/jobs" || (job.Kind != "shrink" && job.Kind != "delete") {
			forward.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", openapi.ProblemMediaType)
		w.WriteHeader(http.StatusConflict)
		refusal := openapi.Problem{Type: openapi.ProblemJobsUnavailable, Status: http.StatusConflict}
		_ = json.NewEncoder(w).Encode(refusal)
	})
	newDriver(t, optionsAt(t, restored)).wholeLife("cluster://")
}

// A controller was killed, and has left jobs that no agent can take.
func TestControllerFinishesTheJobsOfItsPredecessor(t *testing.T) {
	t.Parallel()
	o, ctx := optionsAt(t, api), t.Context()
	d, jobs, r := newDriver(t, o), apiclient.NewJobs(o.API), newRequest()
	r.Parameters["store"] = t.TempDir()
	get(jobs.Start(ctx, openapi.JobRequest{Kind: openapi.JobCreate, Volume: r.GetName(), SizeBytes: 1 << 20, LogCapacityBytes: 64 << 20, Store: r.GetParameters()["store"]}, ""))(t)
	d.gets(codes.Aborted)(d.CreateVolume(ctx, r))
	d.gets(codes.OK)(d.CreateVolume(ctx, r))

	name, volumes := newName(), []string{r.GetName(), d.newVolume()}
	job := get(jobs.Start(ctx, openapi.JobRequest{Kind: openapi.JobSnapshot, Volumes: volumes, Snapshot: groupID(name, volumes)}, ""))(t)
	d.gets(codes.OK)(d.group(name, volumes...))
	if job = get(jobs.Get(ctx, job.JobID))(t); job.State != openapi.JobDone {
		t.Errorf("the group's first job is %+v", job)
	}
}

// No agent reaches the folder, so the check would wait for ever.
func TestDeleteVolumeEndsTheVolumesJobs(t *testing.T) {
	t.Parallel()
	o, r := optionsAt(t, api), newRequest()
	d, ctx, jobs := newDriver(t, o), t.Context(), apiclient.NewJobs(o.API)
	r.Parameters["store"] = t.TempDir()
	d.gets(codes.OK)(d.CreateVolume(ctx, r))
	job := get(jobs.Start(ctx, openapi.JobRequest{Kind: openapi.JobCheck, Volume: r.GetName()}, ""))(t)
	d.gets(codes.OK)(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: r.GetName()}))
	if job = get(jobs.Get(ctx, job.JobID))(t); job.State != openapi.JobCancelled {
		t.Errorf("the job is %s", job.State)
	}
}
