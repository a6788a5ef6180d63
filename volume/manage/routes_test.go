package manage_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// These tests call the server's routes of volumes, whose jobs need this package's owners.

const waiting = "Prefer: wait=30"

// route sends a request such as "POST /V/resize" to /v1/volumes, where V stands for the volume.
func (d *disk) route(request, body string, headers ...string) (int, []byte) {
	d.t.Helper()
	method, path, _ := strings.Cut(strings.Replace(request, "/V", "/"+d.name, 1), " ")
	r := get(http.NewRequestWithContext(d.t.Context(), method, api+"/v1/volumes"+path, strings.NewReader(body)))(d.t)
	r.Close = true
	r.Header.Set("Content-Type", "application/json")
	for _, line := range headers {
		if name, value, ok := strings.Cut(line, ": "); ok {
			r.Header.Set(name, value)
		}
	}
	rsp, err := http.DefaultClient.Do(r)
	must(d.t, err)
	defer rsp.Body.Close()
	return rsp.StatusCode, get(io.ReadAll(rsp.Body))(d.t)
}

// routed has members of volumes, snapshots, jobs and problems.
type routed struct {
	VolumeID   string              `json:"volume_id"`
	SnapshotID string              `json:"snapshot_id"`
	Name       string              `json:"name"`
	State      string              `json:"state"`
	SizeBytes  int64               `json:"size_bytes"`
	ClonedFrom openapi.ClonedFrom  `json:"cloned_from"`
	Type       openapi.ProblemType `json:"type"`
}

func (d *disk) wantRoute(status int, request, body string, headers ...string) (r routed) {
	d.t.Helper()
	got, answer := d.route(request, body, headers...)
	if got != status {
		d.t.Fatalf("%s %s: %d %s, want %d", request, body, got, answer, status)
	}
	if len(answer) > 0 {
		must(d.t, json.Unmarshal(answer, &r))
	}
	return r
}

func (d *disk) wantRefusal(problem openapi.ProblemType, request, body string, headers ...string) {
	d.t.Helper()
	if got := d.wantRoute(409, request, body, headers...).Type; got != problem {
		d.t.Errorf("%s %s: %s, want %s", request, body, got, problem)
	}
}

func (d *disk) creation() string {
	return fmt.Sprintf(`{"name": %q, "size_bytes": 8192, "log_capacity_bytes": 67108864}`, d.name)
}

func (d *disk) cloning(origin *disk) string {
	return fmt.Sprintf(`{"name": %q, "from": {"volume": %q, "snapshot": "s"}, "log_capacity_bytes": 67108864}`, d.name, origin.name)
}

func TestRoutes(t *testing.T) {
	// Not parallel: without Prefer, a route answers 202 if other tests keep the agents busy.
	for _, how := range []string{"idle", "served", "idle, " + waiting, "served, " + waiting} {
		state, prefer, _ := strings.Cut(how, ", ")
		if prefer == "" && testing.Short() {
			continue
		}
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			d, clone := futureDisk(t), futureDisk(t)
			d.wantRoute(201, "POST", d.creation(), prefer)
			v := d.open(manage.GatewayOptions{})
			if get(v.WriteAt(filled(7, 8192), 0))(t); state == "idle" {
				must(t, v.Close())
			}
			made := d.wantRoute(201, "POST /V/snapshots", `{"name": "s"}`, prefer)
			if got := d.wantRoute(200, "GET /V/snapshots/s", ""); got.SnapshotID != made.SnapshotID || got.Name != "s" {
				t.Errorf("the snapshot is %+v, and was %+v", got, made)
			}
			d.wantRefusal(openapi.ProblemNameTaken, "POST /V/snapshots", `{"name": "s"}`, prefer)
			if got := d.wantRoute(201, "POST", clone.cloning(d), prefer); !got.ClonedFrom.Held {
				t.Errorf("the clone is pending: %+v", got)
			}
			d.wantRoute(204, "DELETE /V/snapshots/s", "", prefer)
			d.wantRoute(404, "GET /V/snapshots/s", "")
			d.wantRoute(204, "POST /V/resize", `{"size_bytes": 12288}`, prefer)
			d.wantRoute(409, "POST /V/resize", `{"size_bytes": 4096}`, prefer)
			d.wantRefusal(openapi.ProblemLosesData, "PATCH /V", `{"size_bytes": 4096}`, prefer)
			if got := d.wantRoute(200, "PATCH /V", `{"size_bytes": 16384}`, prefer); got.SizeBytes != 16384 {
				t.Errorf("after the change: %+v", got)
			}
			status, image := d.route("GET /V/content", "", "Range: bytes=5-")
			if status != 200 || !bytes.Equal(image, append(filled(7, 8192), filled(0, 8192)...)) {
				t.Errorf("the download: %d, %d bytes, %.100q", status, len(image), image)
			}
			if state == "served" {
				d.wantRefusal(openapi.ProblemLogInUse, "DELETE /V", "", prefer)
				must(t, v.Close())
			}
			d.wantRoute(204, "DELETE /V?with_snapshots=false", "", prefer) // the download has left nothing
			d.wantRoute(404, "GET /V", "")
			clone.want(7, 0, 8192)
		})
	}
}

func TestRoutesRepeated(t *testing.T) {
	t.Parallel()
	d := futureDisk(t)
	key := func(step string) string { return "Idempotency-Key: " + d.name + step }
	twice := func(step string, status int, request, body string, between func()) {
		t.Helper()
		first := d.wantRoute(status, request, body, waiting, key(step))
		between()
		if again := d.wantRoute(status, request, body, waiting, key(step)); again != first {
			t.Errorf("%s: %+v, and then %+v", request, first, again)
		}
		d.wantRoute(422, "POST /V/resize", `{"size_bytes": 40960}`, waiting, key(step))
	}
	twice("a", 201, "POST", d.creation(), func() {})
	twice("b", 201, "POST /V/snapshots", `{"name": "s"}`, func() {})
	twice("c", 204, "DELETE /V/snapshots/s", "", func() { get(d.CreateSnapshot(t.Context(), d.at("s")))(t) })
	twice("d", 204, "POST /V/resize", `{"size_bytes": 4096, "shrink": true}`, func() {
		d.wantRoute(204, "POST /V/resize", `{"size_bytes": 8192}`, waiting)
		d.fill(3, 4096, 4096)
	})
	d.want(3, 4096, 4096)
	d.wantRefusal(openapi.ProblemLosesData, "DELETE /V", "", waiting) // it still has the second snapshot
	twice("e", 204, "DELETE /V?with_snapshots=true", "", func() { d.wantRoute(201, "POST", d.creation(), waiting) })
	d.wantRoute(200, "GET /V", "")
}

func TestRoutesRepeatedSpareWhatHasTheNameNow(t *testing.T) {
	t.Parallel()
	d, renamed := newDisk(t, small(8192)), futureDisk(t)
	key, rename := "Idempotency-Key: "+d.name, fmt.Sprintf(`{"name": %q}`, renamed.name)
	first := d.wantRoute(200, "PATCH /V", rename, key+"a")
	for range 2 {
		get(d.Create(t.Context(), d.name, small(8192)))(t)
		if again := d.wantRoute(200, "PATCH /V", rename, key+"a"); again != first {
			t.Errorf("%+v, and then %+v", first, again)
		}
		d.wantRoute(204, "DELETE /V", "", key+"b", waiting)
	}
	d.wantRoute(200, "GET /V", "")
	d.wantRoute(422, "PATCH /V", `{"size_bytes": 16384}`, key+"a")
	d.open(manage.GatewayOptions{})
	for range 2 {
		d.snapshot("s")
		d.wantRoute(204, "DELETE /V/snapshots/s", "", key+"c", waiting)
	}
	d.wantRoute(200, "GET /V/snapshots/s", "")
}

func TestRouteMergesLimits(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(8192))
	for _, step := range [][2]string{
		{`{"iops": 50, "bytes_per_second": 1099511627776}`, `{"bytes_per_second":1099511627776,"iops":50}`},
		{`{"burst_seconds": 2, "bytes_per_second": null}`, `{"burst_seconds":2,"iops":50}`},
		{`{"iops": null}`, `{}`},
	} {
		d.wantRoute(200, "PATCH /V", `{"limits": `+step[0]+`}`)
		if _, got := d.route("GET /V/limits", ""); strings.TrimSpace(string(got)) != step[1] {
			t.Errorf("after %s: %s", step[0], got)
		}
	}
	d.wantRefusal(openapi.ProblemNameTaken, "PATCH /V", fmt.Sprintf(`{"size_bytes": 16384, "name": %q}`, newDisk(t, small(4096)).name))
	if got := d.wantRoute(200, "GET /V", ""); got.SizeBytes != 8192 {
		t.Errorf("after the refusal: %+v", got)
	}
	d.wantRoute(400, "PATCH /V", `{"locality": false, "size_bytes": 16384, "limits": {"burst_seconds": 2}}`)
	if v := get(d.Find(t.Context(), d.name))(t); v.NoLocality || v.SizeBytes != 8192 {
		t.Errorf("a refused request has changed the volume: %+v", v)
	}
	d.wantRoute(200, "PATCH /V", `{"locality": false, "size_bytes": 16384}`, waiting)
	if v := get(d.Find(t.Context(), d.name))(t); !v.NoLocality || v.SizeBytes != 16384 {
		t.Errorf("got %+v, want 16384 bytes without locality", v)
	}
}

func TestRouteRollsBack(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(8192))
	d.wantRoute(201, "POST /V/snapshots", `{"name": "s"}`, waiting)
	for _, want := range []int64{8192, 16384} { // the repetition changes nothing
		d.wantRoute(204, "POST /V/resize", `{"size_bytes": 16384}`, waiting)
		d.wantRoute(204, "POST /V/rollback", `{"snapshot": "s"}`, waiting, "Idempotency-Key: "+d.name)
		if got := d.wantRoute(200, "GET /V", "").SizeBytes; got != want {
			t.Errorf("the size is %d, want %d", got, want)
		}
	}
	d.wantRoute(412, "POST /V/rollback", `{"snapshot": "s"}`, `If-Match: "1"`)
	d.wantRoute(404, "POST /V/rollback", `{"snapshot": "other"}`)
}

func TestRouteChangesRecords(t *testing.T) {
	t.Parallel()
	d, renamed := newDisk(t, small(8192)), futureDisk(t)
	body := fmt.Sprintf(`{"name": %q, "block_size_bytes": 4096, "locality": false, "owner": "vm", "groups": ["g"]}`, renamed.name)
	d.wantRoute(412, "PATCH /V", body, `If-Match: "1"`)
	d.wantRoute(200, "PATCH /V", body, "Content-Type: application/merge-patch+json")
	renamed.wantRoute(200, "PATCH /V", body)
	v := get(d.Find(t.Context(), renamed.name))(t)
	if v.BlockSizeBytes != 4096 || !v.NoLocality || v.Log.Owner != "vm" || len(v.Log.Groups) != 1 {
		t.Errorf("%+v", v)
	}
	renamed.wantRoute(200, "PATCH /V", `{"groups": []}`)
	if v := get(d.Find(t.Context(), renamed.name))(t); v.Log.Owner != "vm" || len(v.Log.Groups) != 0 {
		t.Errorf("without groups: %+v", v.Log)
	}
}

// Prefer says only how long to wait.
func TestRouteDeletionGuardsSnapshotsAndGuests(t *testing.T) {
	t.Parallel()
	for _, prefer := range []string{"", waiting, "Prefer: graven-step"} {
		d, used := newDisk(t, small(8192)), newDisk(t, small(8192))
		d.snapshot("s")
		d.wantRefusal(openapi.ProblemLosesData, "DELETE /V", "", prefer, "User-Agent: curl")
		o := socketIn(t)
		restart := used.startGateway(o)
		used.connectGuest(o).writes(1)
		restart()
		used.wantRoute(409, "DELETE /V", "", prefer, "User-Agent: curl")
		for _, kept := range []*disk{d, used} {
			if state := kept.record().State; state == openapi.VolumeDeleting {
				t.Errorf("with %q, the volume is %s after a refusal", prefer, state)
			}
		}
	}
}

func TestRouteDeletionKeepsObjectsOnlyOnRequest(t *testing.T) { // not parallel: see agentFor
	o := inFolder(t, 8192)
	agentFor(t, o.Store)
	for query, want := range map[string]bool{"": false, "?keep_objects=true": true} {
		d := newDisk(t, o)
		d.fill(1, 0, 8192)
		id := d.record().VolumeID
		if status, answer := d.route("DELETE /V"+query, ""); status != 204 && status != 202 {
			t.Fatalf("DELETE%s: %d %s", query, status, answer)
		}
		await.Until(t, "the volume is gone", func() bool { status, _ := d.route("GET /V", ""); return status == 404 })
		if left := get(filepath.Glob(filepath.Join(o.Store, id, "s", "*")))(t); (len(left) > 0) != want {
			t.Errorf("DELETE%s has left the segments %v", query, left)
		}
	}
}

func TestExportFromAnotherHost(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(8192))
	get(d.open(socketIn(t)).WriteAt(filled(5, 8192), 0))(t)
	get(d.CreateSnapshot(t.Context(), d.at("s")))(t)
	var image bytes.Buffer
	get(d.on("h2").Export(t.Context(), d.at("s"), &image, manage.ExportOptions{Raw: true}))(t)
	wantFilled(t, bytes.NewReader(image.Bytes()), 5, 0, 8192)
}
