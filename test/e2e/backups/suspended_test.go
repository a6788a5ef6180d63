package backups

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// gatedSite has a target whose requests a test can suspend. Only its commands have the file, so they own the jobs.
type gatedSite struct {
	site
	gate *atomic.Pointer[func(path string)]
}

func newGatedSite(t *testing.T) gatedSite {
	if testing.Short() {
		t.Skip("it starts an S3 server and a cluster")
	}
	e2e.Install(t)
	s := gatedSite{newSite(t, "--ttl", "10s"), new(atomic.Pointer[func(string)])}
	s3, err := url.Parse(e2e.StartS3(t).Endpoint)
	s.ok(err)
	proxy := httputil.NewSingleHostReverseProxy(s3)
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if gate := s.gate.Load(); gate != nil {
			(*gate)(r.URL.Path)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	t.Setenv("GRAVEN_TARGETS", t.TempDir())
	s.must("target init t s3://volumes/b?endpoint=%s", server.URL)
	s.must("volume create v1 --size 36MiB --capacity 64MiB")
	return s
}

// during suspends a command at the objects whose names match a pattern, calls f, and returns the exit status.
func (s gatedSite) during(line, pattern string, f func(*e2e.Process)) int {
	return s.duringMatch(line, regexp.MustCompile(pattern).MatchString, f)
}

func (s gatedSite) duringMatch(line string, matches func(path string) bool, f func(*e2e.Process)) int {
	var reached atomic.Bool
	suspended, resume := context.WithCancel(s.t.Context())
	defer resume()
	s.gate.Store(new(func(path string) {
		if matches(path) {
			reached.Store(true)
			<-suspended.Done()
		}
	}))
	p := e2e.Start(s.t, nil, s.args("%s", line)...)
	await.Until(s.t, func() string { return line + ": " + p.Stderr() }, reached.Load)
	f(p)
	resume()
	defer func() { s.t.Log(line, ": ", p.Stderr()) }()
	return p.Exit(s.t)
}

func TestVolumeChangesDuringABackup(t *testing.T) {
	s, disk := newGatedSite(t), make([]byte, 36<<20)
	s.must("volume snapshot create v1@empty")
	s.write(disk, 31<<20, 2<<20)
	status := s.during("backup create v1", "/runs/", func(*e2e.Process) {
		s.must("volume snapshot rollback v1@empty --yes")
		s.must("volume resize v1 8MiB --shrink --yes")
		s.must("volume move v1 --store %s", t.TempDir())
		s.write(make([]byte, 8<<20), 0, 1<<20)
		s.must("volume rename v1 v2")
	})
	if status != 0 {
		t.Fatal("the backup has failed")
	}
	first := s.backups("backup ls")[0].BackupID
	isOfNextRun := func(path string) bool { return strings.Contains(path, "/runs/") && !strings.Contains(path, first) }
	status = s.duringMatch("backup create v2", isOfNextRun, func(*e2e.Process) {
		s.must("volume rm v2 --snapshots --yes")
	})
	if all := s.backups("backup verify"); status == 0 || len(all) != 1 {
		t.Errorf("the backup of a deleted volume has the exit status %d, and the target has %+v", status, all)
	}
	e2e.Compare(t, []byte(s.must("backup restore v1 --out -")), disk)
}

// killImport kills a command that has begun to change v2, and returns the ID of its job.
func (s gatedSite) killImport(line string) string {
	s.during(line, "/000001$", func(p *e2e.Process) {
		await.Until(s.t, "the import's mark", func() bool {
			v, _ := s.Show().TryVolume("v2")
			return v.UnfinishedImport != nil && v.SnapshotCount > 0
		})
		p.Send(s.t, syscall.SIGKILL)
	})
	return e2e.Decoded[openapi.JobList](s.t, s.must("job ls --unfinished -o json")).Items[0].JobID
}

func TestOwnersDieDuringImports(t *testing.T) {
	s, disk := newGatedSite(t), make([]byte, 36<<20)
	s.write(disk, 28<<20, 8<<20)
	s.must("backup create v1")
	s.must("job wait %s", s.killImport("backup restore v1 --to v2 --standby"))
	followed := slices.Clone(disk)
	s.write(disk, 30<<20, 3<<20)
	s.must("volume resize v1 34MiB --shrink --yes")
	final := s.backups("volume demote v1 --target t")[0]
	s.must("job cancel %s --abandon", s.killImport("volume promote v2"))
	await.Until(t, "the end of the owner's lease", func() bool { return s.Volume("v2").Log.Writer == nil })
	s.must("volume promote v2 --force")
	s.wantSnapshot("v2@"+s.backups("volume demote v2 --discard")[0].Snapshot, followed)
	s.must("volume promote v2")
	s.wantSnapshot("v2@"+final.Snapshot, disk[:34<<20])
}
