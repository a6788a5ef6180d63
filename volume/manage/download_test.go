package manage_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	tools "github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/manage"
)

// overHTTP returns a client that has only the API.
func overHTTP(t testing.TB) *apiclient.Volumes { return overHTTPAt(t, api) }

func overHTTPAt(t testing.TB, url string) *apiclient.Volumes {
	c := get(apiclient.New([]string{url}, apiclient.Options{}))(t)
	t.Cleanup(c.Close)
	return apiclient.NewVolumes(c.API(), nil)
}

func (d *disk) download(snapshot string, o apiclient.DownloadOptions) []byte {
	d.t.Helper()
	r := get(overHTTP(d.t).Download(d.t.Context(), d.name, snapshot, o))(d.t)
	defer r.Close()
	return get(io.ReadAll(r))(d.t)
}

// twoSnapshots writes to an open volume of 8 MiB, takes the snapshots a and b, and returns the disk of b.
func (d *disk) twoSnapshots(v *manage.Volume) []byte {
	d.t.Helper()
	want := make([]byte, 8<<20)
	copy(want, randomBytes(1, 3<<20))
	get(v.WriteAt(want[:3<<20], 0))(d.t)
	d.snapshot("a")
	clear(want[4096:8192])
	must(d.t, v.Discard(d.t.Context(), 4096, 4096))
	copy(want[5<<20:], randomBytes(2, 8192))
	get(v.WriteAt(want[5<<20:][:8192], 5<<20))(d.t)
	d.snapshot("b")
	get(v.WriteAt(filled(3, 16384), 0))(d.t)
	return want
}

func TestDownload(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(8<<20))
	v := d.open(manage.GatewayOptions{})
	want := d.twoSnapshots(v)
	if !bytes.Equal(d.download("b", apiclient.DownloadOptions{}), want) {
		t.Error("the image of the served volume differs")
	}
	get(v.WriteAt(filled(4, 4096), 0))(t) // the download has not fenced the gateway
	must(t, v.Close())
	for _, r := range [][2]int64{{1, 1}, {4095, 4098}, {3<<20 - 7, 2<<20 + 100}, {4 << 20, 10}, {8<<20 - 1, 1}} {
		if !bytes.Equal(d.download("b", apiclient.DownloadOptions{Offset: r[0], Length: r[1]}), want[r[0]:][:r[1]]) {
			t.Errorf("%d bytes at %d differ", r[1], r[0])
		}
	}
	for _, o := range []apiclient.DownloadOptions{{Diff: true}, {Since: "a"}, {Since: "a", Checked: true}} {
		if !bytes.Equal(d.download("b", o), d.export("b", manage.ExportOptions{From: o.Since, Checked: o.Checked})) {
			t.Errorf("%+v: the diff differs from the export", o)
		}
	}
	if _, err := overHTTP(t).Download(t.Context(), d.name, "c", apiclient.DownloadOptions{}); !openapi.IsProblem(err, openapi.ProblemNotFound) {
		t.Errorf("no such snapshot: %v", err)
	}
}

func TestChangesOverHTTP(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(8<<20))
	d.twoSnapshots(d.open(manage.GatewayOptions{}))
	for since, want := range map[string][]openapi.Extent{
		"a": {{OffsetBytes: 4096, LengthBytes: 4096, Zero: true}, {OffsetBytes: 5 << 20, LengthBytes: 8192}},
		"":  {{LengthBytes: 4096}, {OffsetBytes: 8192, LengthBytes: 3<<20 - 8192}, {OffsetBytes: 5 << 20, LengthBytes: 8192}},
	} {
		var whole, paged []openapi.Extent
		for e, err := range overHTTP(t).Changes(t.Context(), d.name, "b", since) {
			must(t, err)
			whole = append(whole, e)
		}
		first := api + "/v1/volumes/" + d.name + "/snapshots/b/changes?limit=1"
		if since != "" {
			first += "&since=" + since
		}
		for url, pages := first, 1; ; pages++ {
			var page openapi.ExtentList
			r := get(http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil))(t)
			rsp := get((&http.Transport{DisableKeepAlives: true}).RoundTrip(r))(t)
			must(t, json.NewDecoder(rsp.Body).Decode(&page))
			must(t, rsp.Body.Close())
			if paged, url = append(paged, page.Items...), first+"&continue="+page.Continue; len(paged) != pages || page.SizeBytes != 8<<20 {
				t.Fatalf("page %d is %+v", pages, page)
			}
			if page.Continue == "" {
				break
			}
		}
		if !slices.Equal(whole, want) || !slices.Equal(paged, want) {
			t.Errorf("since %q: %v, and in pages %v; want %v", since, whole, paged, want)
		}
	}
}

// No agent names the folder at first, so the gateway sends, also while two hosts are listed.
func TestDownloadFromAFolder(t *testing.T) { // not parallel: see agentFor
	o := small(8 << 20)
	o.Store = t.TempDir()
	d := newDisk(t, o)
	v := d.open(socketIn(t))
	want := d.twoSnapshots(v)
	get(d.AddHost(t.Context(), d.name, "h2", openapi.HostJoin))(t)
	if !bytes.Equal(d.download("b", apiclient.DownloadOptions{}), want) {
		t.Error("the gateway's image differs")
	}
	get(d.RemoveHost(t.Context(), d.name, "h2", ""))(t)
	must(t, v.Close())
	agentFor(t, o.Store)
	if !bytes.Equal(d.download("b", apiclient.DownloadOptions{}), want) {
		t.Error("the agent's image differs")
	}
}

// agentFor runs an agent's part in jobs and transfers until the test ends. The test must not be
// parallel: the agent would take the uploads and downloads of other tests, and break them at its end.
func agentFor(t testing.TB, stores ...string) { agentAt(t, api, stores...) }

func agentAt(t testing.TB, url string, stores ...string) {
	m := managerAt(t, url, "h3")
	t.Cleanup(wait.Background(t.Context(), func(ctx context.Context) {
		if err := m.TakeJobs(ctx, manage.AgentOptions{DaemonID: "d1", Stores: stores, TransferListen: "127.0.0.1:0"}); err != nil {
			t.Error(err)
		}
	}))
}

// BenchmarkDownload reads a snapshot with curl from the API, and with nbdcopy from the gateway's socket.
func BenchmarkDownload(b *testing.B) {
	const size = 512 << 20
	curl, nbdcopy := tools.Tool(b, "curl"), tools.Tool(b, "nbdcopy")
	d, o := newDisk(b, manage.CreateOptions{Size: size}), socketIn(b)
	v := d.open(o)
	for off, p := int64(0), randomBytes(1, 4<<20); off < size; off += int64(len(p)) {
		get(v.WriteAt(p, off))(b)
	}
	d.snapshot("a")
	must(b, v.Close()) // both read from the store
	d.open(o)
	timed := func(program string, args ...string) time.Duration {
		begun := time.Now()
		if out, err := exec.CommandContext(b.Context(), program, args...).CombinedOutput(); err != nil {
			b.Fatalf("%s: %v: %s", program, err, out)
		}
		return time.Since(begun)
	}
	var byHTTP, byNBD time.Duration
	for b.Loop() {
		byHTTP += timed(curl, "-fsS", "--noproxy", "*", "-o", "/dev/null", api+"/v1/volumes/"+d.name+"/snapshots/a/content")
		byNBD += timed(nbdcopy, "nbd+unix:///"+d.name+"@a?socket="+o.Socket, "null:")
	}
	b.ReportMetric(float64(b.N)*size/1e6/byHTTP.Seconds(), "http-MB/s")
	b.ReportMetric(float64(b.N)*size/1e6/byNBD.Seconds(), "nbdcopy-MB/s")
	b.ReportMetric(byNBD.Seconds()/byHTTP.Seconds(), "http/nbdcopy")
}
