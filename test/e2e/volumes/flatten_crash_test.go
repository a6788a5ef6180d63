package volumes

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// crashPoint is a request of a flatten at which its process is killed.
type crashPoint struct {
	route   string // the last part of the path
	nth     int32  // counted from the first copy on
	arrives bool   // the server gets the request
}

// A flatten is killed at each step after its copies. The clone and its snapshot are intact, and the
// next flatten frees both deleted origins.
func TestFlattenKilledAtEachStep(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "1", "--pool-size", "2GiB", "--ttl", e2e.ShortLease.String())
	for name, at := range map[string]crashPoint{
		"unregistered":   {"report", 1, false},
		"registered":     {"flattened", 1, false},
		"origin-emptied": {"flattened", 2, false},
		"origin-dropped": {"flattened", 2, true},
		"released":       {"flattened", 3, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newCloneChain(t, name, "--api", c.API)
			f.killFlatten(c.API, at)
			if isClone := f.show(name).ClonedFrom != nil; isClone == (name == "released") {
				t.Errorf("after the crash, the volume is a clone: %t", isClone)
			}
			f.wantSnapshot(name + "@before")
			f.run("volume", "snapshot", "create", name+"@after")
			f.wantSnapshot(name + "@after")

			f.run("volume", "flatten", name)
			for _, id := range f.origins {
				if n := e2e.ObjectsIn(t, f.store, id); n > 0 {
					t.Errorf("the store has %d objects of a deleted origin", n)
				}
			}
			f.run("volume", "check", name)
			f.wantSnapshot(name + "@before")
		})
	}
}

// cloneChain is a clone of a clone in a folder. It has the snapshot before, and its origins are deleted.
type cloneChain struct {
	t           *testing.T
	flags       []string // of each command
	name, store string
	origins     []string // IDs
	content     []byte
}

func newCloneChain(t *testing.T, name string, flags ...string) *cloneChain {
	t.Helper()
	f := &cloneChain{t: t, flags: flags, name: name, store: t.TempDir(), content: e2e.RandomBytes(1, 1<<20)}
	image := filepath.Join(t.TempDir(), "image")
	e2e.WriteFile(t, image, string(f.content))
	from := []string{"--from", image, "--store", f.store}
	for _, v := range []string{name + "-1", name + "-2", name} {
		f.run(append([]string{"volume", "create", v, "--capacity", "64MiB", "--replicas", "1"}, from...)...)
		f.run("volume", "snapshot", "create", v+"@before")
		from = []string{"--from", v + "@before"}
	}
	for _, v := range []string{name + "-1", name + "-2"} {
		f.origins = append(f.origins, f.show(v).VolumeID)
		f.run("volume", "rm", v, "--snapshots", "--yes")
	}
	return f
}

func (f *cloneChain) run(args ...string) string {
	f.t.Helper()
	return e2e.Must(f.t, append(args, f.flags...)...)
}

func (f *cloneChain) show(name string) openapi.Volume {
	f.t.Helper()
	return e2e.Decoded[openapi.Volume](f.t, f.run("volume", "show", name, "-o", "json"))
}

func (f *cloneChain) wantSnapshot(name string) {
	f.t.Helper()
	out := filepath.Join(f.t.TempDir(), "out")
	f.run("volume", "export", name, "--format", "raw", "--out", out)
	got, err := os.ReadFile(out)
	if err != nil {
		f.t.Fatal(err)
	}
	e2e.Compare(f.t, got, f.content)
}

// killFlatten runs a flatten through a proxy, which kills the command at a request.
func (f *cloneChain) killFlatten(api string, at crashPoint) {
	f.t.Helper()
	target, err := url.Parse(api)
	if err != nil {
		f.t.Fatal(err)
	}
	v := f.show(f.name)
	var seen atomic.Int32
	command, proxy := make(chan *e2e.Process, 1), httputil.NewSingleHostReverseProxy(target)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the server refuses a part
		r.Body = io.NopCloser(bytes.NewReader(body))
		counts := strings.HasPrefix(r.URL.Path, "/v1/volumes/") && path.Base(r.URL.Path) == at.route && !bytes.Contains(body, []byte(v.Report.Checkpoint))
		switch {
		case counts && seen.Add(1) == at.nth:
			if at.arrives {
				proxy.ServeHTTP(httptest.NewRecorder(), r)
			}
			_ = (<-command).Signal(syscall.SIGKILL) // its exit status is checked
			<-r.Context().Done()
		case seen.Load() < at.nth:
			proxy.ServeHTTP(w, r)
		default:
			<-r.Context().Done()
		}
	}))
	defer web.Close()
	p := e2e.Start(f.t, nil, "volume", "flatten", f.name, "--api", web.URL)
	command <- p
	if status := p.Exit(f.t); status >= 0 {
		f.t.Fatalf("the flatten has ended with %d, and was not killed: %s", status, p.Stderr())
	}
}
