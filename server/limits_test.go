package server_test

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/await"
)

func (c *cluster) replaces(path, body string) {
	c.t.Helper()
	if a := c.do(http.MethodPut, path, body); a.status != http.StatusOK {
		c.t.Fatalf("PUT %s %s: %d %s", path, body, a.status, a.body)
	}
}

func (c *cluster) exports(lines ...string) {
	c.t.Helper()
	text := string(c.do(http.MethodGet, "/metrics", "").body)
	for _, line := range lines {
		if !strings.Contains(text, "\ngraven_"+line+"\n") {
			c.t.Errorf("the metrics lack %s", line)
		}
	}
}

// serves opens a new volume as a gateway on a host. It returns the beginning of that gateway's requests.
func (c *cluster) serves(name, host string) (renewals, ref string) {
	log := c.createVolume(name).Log.LogID
	opened := c.open(log, `{"writer":{"name":"volume serve","host":"`+host+`","pid":1},"volume":true,"client_level":3,`+
		`"lease_ttl_seconds":600}`)
	return "/v1/logs/" + log + "/renew", strings.TrimSuffix(writerRef(opened), "}")
}

func TestVolumeLimits(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.three()
	c.serves("v1", "h1")
	const path = "/v1/volumes/v1/limits"
	before := get[openapi.VolumeHosts](c, "/v1/volumes/v1/hosts")
	c.replaces(path, `{"iops":100,"bytes_per_second":65536,"burst_seconds":2}`)
	for _, body := range []string{
		`{"iops":0}`, `{"iops":-1}`, `{"iops":1.5}`, `{"bytes_per_second":100}`, `{"bytes_per_second":"1M"}`,
		`{"burst_seconds":1}`, `{"iops":1,"burst_seconds":0}`, `{"bandwidth":65536}`,
	} {
		c.refuses(openapi.ProblemInvalidRequest, http.MethodPut, path, body)
	}
	c.refuses(openapi.ProblemNotFound, http.MethodPut, "/v1/volumes/v2/limits", `{}`)
	want := openapi.VolumeLimits{IOPS: 100, BytesPerSecond: 65536, BurstSeconds: 2}
	hosts, got := get[openapi.VolumeHosts](c, "/v1/volumes/v1/hosts"), get[openapi.VolumeLimits](c, path)
	if got != want || hosts.Limits != want || hosts.Version == before.Version {
		t.Errorf("limits %+v; the gateway gets %+v", got, hosts)
	}
	c.exports(`volume_limit_requests_per_second{volume="v1"} 100`, `volume_limit_bytes_per_second{volume="v1"} 65536`)
	c.replaces(path, `{}`)
	if v := get[map[string]any](c, "/v1/volumes/v1"); v["limits"] != nil {
		t.Errorf("limits are left: %v", v["limits"])
	}
}

func TestQuotas(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := p.secured()
	admin, ann := c.as(p, "root", identity.RoleAdmin), c.as(p, "ann@example.com", identity.RoleClient)
	admin.three()
	const path = "/v1/quotas/owner/ann%40example.com"
	for _, body := range []string{`{}`, `{"volumes":0}`, `{"size_bytes":-1}`, `{"size_bytes":"1T"}`} {
		admin.refuses(openapi.ProblemInvalidRequest, http.MethodPut, path, body)
	}
	for _, wrong := range []string{"user/ann", "group/a%20b", "group/%3Cb%3E"} {
		admin.refuses(openapi.ProblemInvalidRequest, http.MethodPut, "/v1/quotas/"+wrong, `{"volumes":1}`)
	}
	admin.replaces(path, `{"volumes":3}`)
	var all sync.WaitGroup
	var refused atomic.Int32
	for i := range 8 {
		all.Go(func() {
			a := ann.do(http.MethodPost, "/v1/volumes", volumeBody(fmt.Sprint("v", i), "4096"))
			if a.status == http.StatusConflict && a.problem(t).Type == openapi.ProblemQuotaExceeded {
				refused.Add(1)
			}
		})
	}
	all.Wait()
	if q := get[openapi.Quota](ann, path); q.UsedVolumes != 3 || q.Exceeded || refused.Load() != 5 {
		t.Errorf("%d of 8 were refused: %+v", refused.Load(), q)
	}
	ann.refuses(openapi.ProblemQuotaExceeded, http.MethodPost, "/v1/jobs",
		`{"kind":"create","volume":"more","size_bytes":4096,"store":"file:///srv/volumes"}`)
	admin.replaces(path, `{"size_bytes":4096}`)
	want := openapi.Quota{
		Kind: "owner", Name: "ann@example.com", SizeBytes: 4096, UsedSizeBytes: 12288, UsedVolumes: 3, Exceeded: true,
		UsedLogBytes: 3 * 64 << 20,
	}
	if got := get[openapi.QuotaList](ann, "/v1/quotas").Items; len(got) != 1 || got[0] != want {
		t.Errorf("below the use: %+v", got)
	}
	admin.exports(`quota_size_bytes{kind="owner",name="ann@example.com",type="limit"} 4096`,
		`quota_volumes{kind="owner",name="ann@example.com",type="used"} 3`)
	admin.do(http.MethodDelete, path, "")
	admin.refuses(openapi.ProblemNotFound, http.MethodGet, path, "")
}

func TestSortedVolumes(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.three()
	c.createVolume("a")
	renew, ref := c.serves("b", "h2")
	c.tell(renew, ref+`,"guest":{"reads":100,"read_bytes":1000,"read_seconds":25,"seconds":10}}`)
	c.tell("/v1/volumes/b/report", ref+`,"used_bytes":2,"stored_bytes":1,"unstored_bytes":0}`)
	renew, ref = c.serves("c", "h1")
	c.tell(renew, ref+`,"guest":{"writes":10,"written_bytes":9000,"write_seconds":5,"throttled_seconds":5,"seconds":10}}`)
	c.tell("/v1/volumes/c/report", ref+`,"used_bytes":1,"stored_bytes":2,"unstored_bytes":0,"damage":"x"}`)
	for query, want := range map[string]string{
		"sort=name": "abc", "reverse=true": "cba", "sort=health": "cba", "sort=host": "cba", "sort=size": "abc",
		"sort=used": "bca", "sort=stored": "cba", "sort=iops": "bca", "sort=iops&reverse=true": "acb",
		"sort=reads": "bac", "sort=writes": "cab", "sort=bandwidth": "cba", "sort=latency": "cba",
		"sort=throttled": "cab", "host=h2": "b", "host=h9&sort=iops": "", "sort=iops&search=c": "c",
	} {
		got := ""
		for next := ""; next != "&continue="; {
			page := get[openapi.VolumeList](c, "/v1/volumes?limit=2&"+query+next)
			for _, v := range page.Items {
				got += v.Name
			}
			next = "&continue=" + page.Continue
		}
		if got != want {
			t.Errorf("%s: %q, want %q", query, got, want)
		}
	}
	list := get[openapi.VolumeList](c, "/v1/volumes?sort=health&limit=1")
	want := openapi.GuestRates{WritesPerSecond: 1, WrittenBytesPerSecond: 900, WriteSeconds: 0.5, ThrottledRatio: 0.5}
	if v := list.Items[0]; list.Total != 3 || v.Severity != "critical" || v.Host != "h1" || *v.Guest != want {
		t.Errorf("the first of %d: %+v, %+v", list.Total, v, v.Guest)
	}
	c.exports(`volume_guest_requests_per_second{op="read",volume="b"} 10`,
		`volume_guest_bytes_per_second{op="write",volume="c"} 900`, `volume_guest_request_seconds{op="read",volume="b"} 0.25`)
	for _, query := range []string{"sort=colour", "sort=iops&continue=YQ", "sort=iops&continue=LTE"} {
		c.refuses(openapi.ProblemInvalidRequest, http.MethodGet, "/v1/volumes?"+query, "")
	}
}

func TestHistoryOfGuests(t *testing.T) {
	t.Parallel()
	c := start(t, setup{store: store.Options{HistoryStep: 100 * time.Millisecond}})
	c.three()
	renew, ref := c.serves("v1", "h1")
	c.tell("/v1/volumes/v1/report", ref+`,"used_bytes":5,"stored_bytes":7,"unstored_bytes":0}`)
	reads := func() { c.tell(renew, ref+`,"guest":{"reads":1000,"seconds":0.001}}`) }
	reads()
	for _, query := range []string{"", "?volume=v1"} {
		await.Until(t, "the reads and the space in the history"+query, func() bool {
			h, sum := get[openapi.History](c, "/v1/history"+query), 0.0
			var last openapi.HistoryPoint
			for _, last = range h.Points {
				if last.Guest != nil {
					sum += last.Guest.ReadsPerSecond * h.StepSeconds
				}
			}
			hasSpace := last.Space != nil && last.Space.StoredBytes == 7
			return math.Abs(sum-1000) < 1 && last.VolumeUsedBytes == 5 && hasSpace == (query == "")
		})
	}
	await.Until(t, "the reads in the list", func() bool {
		reads()
		recent := get[openapi.VolumeList](c, "/v1/volumes?recent=true").Items[0].RecentIops
		return recent[len(recent)-1] > 0
	})
}
