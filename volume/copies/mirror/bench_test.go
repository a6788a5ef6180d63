package mirror

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// full is how many blocks a full segment has.
const full = 2048

func newFolder(b *testing.B) *objects.Folder {
	b.Helper()
	dir := b.TempDir()
	id, err := objects.CreateFolder(dir, "")
	if err != nil {
		b.Fatal(err)
	}
	f, err := objects.OpenFolder(dir, id)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = f.Close() })
	return f
}

// secure has the hosts use TLS.
func (c *cluster) secure(o *Options) {
	for _, h := range c.hosts {
		h.server.CloseClientConnections()
		h.server.Close()
		h.server = httptest.NewTLSServer(copies.Handler(h.disk))
		h.address = h.server.Listener.Addr().String()
	}
	o.TLS = func(string) (*tls.Config, error) {
		return &tls.Config{InsecureSkipVerify: true}, nil //nolint:gosec // the benchmark's own server
	}
}

// both is two folders, each of which gets all objects.
type both struct{ first, second *objects.Folder }

func (p both) Put(ctx context.Context, name string, b []byte) error {
	var g errgroup.Group
	g.Go(func() error { return p.first.Put(ctx, name, b) })
	g.Go(func() error { return p.second.Put(ctx, name, b) })
	return g.Wait()
}

func (p both) Delete(ctx context.Context, name string) error {
	if err := p.first.Delete(ctx, name); err != nil {
		return err
	}
	return p.second.Delete(ctx, name)
}

// BenchmarkPut stores full segments, four at a time as a volume does: in two folders side by side, and in two copies, whose hosts are on loopback.
func BenchmarkPut(b *testing.B) {
	const n = 16
	c := newCluster(b, 2)
	var names [n]string
	var segments [n][]byte
	for i := range n {
		name, p := c.object(uint64(i+1), full)
		names[i], segments[i] = name.String(), p
	}
	for _, to := range []string{"folders", "copies", "copies-tls"} {
		b.Run(to, func(b *testing.B) {
			var s interface {
				Put(ctx context.Context, name string, b []byte) error
				Delete(ctx context.Context, name string) error
			}
			if to == "folders" {
				s = both{newFolder(b), newFolder(b)}
			} else {
				own := newCluster(b, 2)
				own.volume = c.volume
				for i := range own.state.Copies {
					own.state.Copies[i].Volume = c.volume
				}
				o := own.options()
				o.Patience = time.Minute
				if to == "copies-tls" {
					own.secure(&o)
				}
				s = own.gateway(o, nil)
			}
			b.SetBytes(int64(n * len(segments[0])))
			for b.Loop() {
				var g errgroup.Group
				g.SetLimit(4)
				for i := range n {
					g.Go(func() error { return s.Put(b.Context(), names[i], segments[i]) })
				}
				if err := g.Wait(); err != nil {
					b.Fatal(err)
				}
				b.StopTimer()
				for i := range n {
					if err := s.Delete(b.Context(), names[i]); err != nil {
						b.Fatal(err)
					}
				}
				b.StartTimer()
			}
		})
	}
}

// BenchmarkGet reads blocks of 4 KiB: from a folder, from a copy on this host, from one on another host, and by bare range requests.
func BenchmarkGet(b *testing.B) {
	c := newCluster(b, 2)
	o := c.options()
	o.Patience = time.Minute
	s := c.gateway(o, nil)
	n, p := c.object(1, full)
	if err := s.Put(b.Context(), n.String(), p); err != nil {
		b.Fatal(err)
	}
	f := newFolder(b)
	if err := f.Put(b.Context(), n.String(), p); err != nil {
		b.Fatal(err)
	}
	read := func(b *testing.B, get func(off int64, p []byte) error) {
		b.Helper()
		random := rand.New(rand.NewPCG(1, 0))
		block := make([]byte, format.BlockSize)
		for b.Loop() {
			if err := get(int64(random.IntN(full))*format.BlockSize, block); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.Run("folder", func(b *testing.B) {
		read(b, func(off int64, p []byte) error { return f.Get(b.Context(), n.String(), off, p) })
	})
	b.Run("copy-here", func(b *testing.B) {
		for _, h := range c.hosts {
			h.hidden = false
		}
		near := c.gateway(o, s.ToName())
		read(b, func(off int64, p []byte) error { return near.Get(b.Context(), n.String(), off, p) })
	})
	b.Run("copy-elsewhere", func(b *testing.B) {
		for _, h := range c.hosts {
			h.hidden = true
		}
		far := c.gateway(o, s.ToName())
		read(b, func(off int64, p []byte) error { return far.Get(b.Context(), n.String(), off, p) })
	})
	b.Run("range-request", func(b *testing.B) {
		file, err := os.Create(filepath.Join(b.TempDir(), "object"))
		if err != nil {
			b.Fatal(err)
		}
		defer file.Close()
		if _, err := file.Write(p); err != nil {
			b.Fatal(err)
		}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.ServeContent(w, r, "", time.Time{}, io.NewSectionReader(file, 0, int64(len(p))))
		}))
		defer server.Close()
		read(b, func(off int64, p []byte) error { return getRange(b, server, off, p) })
	})
}

func getRange(b *testing.B, server *httptest.Server, off int64, p []byte) error {
	b.Helper()
	r, err := http.NewRequestWithContext(b.Context(), http.MethodGet, server.URL, nil)
	if err != nil {
		return err
	}
	r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", off, off+int64(len(p))-1))
	rsp, err := server.Client().Do(r)
	if err != nil {
		return err
	}
	defer rsp.Body.Close()
	_, err = io.ReadFull(rsp.Body, p)
	return err
}

// BenchmarkCompare compares two copies of a volume of 1 TiB. The objects are empty files: only their names and sizes count.
func BenchmarkCompare(b *testing.B) {
	c := newCluster(b, 2)
	s := c.gateway(c.options(), nil)
	c.until("both copies are complete", c.isComplete("d1", "d2"))
	c.mu.Lock()
	all := c.state.Copies
	c.mu.Unlock()
	for _, o := range all {
		folder := filepath.Join(copies.Folder(c.places[o.ID].dir, o.ID.String()), c.volume.String(), "s")
		if err := os.MkdirAll(folder, 0o700); err != nil {
			b.Fatal(err)
		}
		for i := range 1 << 17 {
			n := format.Name{Volume: c.volume, Kind: format.KindSegment, Number: format.Number{Number: uint64(i + 1), Term: format.Term{Epoch: 1}}}
			if err := os.WriteFile(filepath.Join(folder, filepath.Base(n.String())), nil, 0o600); err != nil {
				b.Fatal(err)
			}
		}
	}
	m := s.registry.all()[0]
	for b.Loop() {
		found, err := s.auditor.compare(b.Context(), m, true)
		if err != nil || len(found) < 1<<17 {
			b.Fatal(len(found), err)
		}
	}
}
