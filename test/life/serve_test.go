package life

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/manage"
)

// serveBackup reads backups without a cluster: a new backup in its target, and then two in a damaged copy of that.
func (l *life) serveBackup() {
	l.write(l.primary)
	b := l.intact(l.main)
	l.wantServed(l.Targets(), b)

	files := l.TempDir()
	copied := l.copyOf(l.main, files)
	if piece := filepath.Join(copied.dir, pick(l, b.pieces)); l.random.IntN(2) == 0 {
		l.ok(nil, os.Remove(piece))
	} else {
		l.rot(piece)
	}
	l.wantServed(files, copied.read(b.Object))
	readable := func(b stored) bool { return b.Snapshot != "" }
	l.wantServed(files, pick(l, where(backupsOf(l.primary, copied), readable)))
}

// noCluster fails each request to the API.
type noCluster struct{}

func (noCluster) Do(*http.Request) (*http.Response, error) { return nil, errors.New("no cluster") }

// wantServed wants an error for each region with a damaged piece, and the checker's bytes for the other regions.
func (l *life) wantServed(targetFiles string, b stored) {
	client, end := l.browse(targetFiles, b)
	defer end() //nolint:errcheck // after a failure
	l.want(client.Size() == b.Size, "%s is served with %d bytes, want %d", b.Object, client.Size(), b.Size)

	isDamaged := map[uint64]bool{}
	for _, piece := range where(b.pieces, func(name string) bool { return b.target.unseal(name) == nil }) {
		isDamaged[get(strconv.ParseUint(path.Base(piece), 10, 64))(l)] = true
	}
	got, want := make([]byte, 1<<20), make([]byte, 1<<20)
	for off := uint64(0); off < b.Size; off += uint64(len(got)) {
		region, n := off/regionSize, min(b.Size-off, uint64(len(got)))
		if isDamaged[region] && off%regionSize >= 2*n { // the second read could come from the cache
			continue
		}
		if clear(want[:8]); off%regionSize == 0 && region < uint64(len(b.disk)) {
			binary.LittleEndian.PutUint64(want, b.disk[region])
		}
		err := client.Read(l.Context(), got[:n], off)
		l.want((err != nil) == isDamaged[region], "%s at %d: %v; damaged are %v", b.Object, off, err, isDamaged)
		l.want(err != nil || bytes.Equal(got[:n], want[:n]), "%s is served with wrong bytes at %d", b.Object, off)
	}
	err := end()
	l.want((err == nil) == b.restores, "the server of %s has ended with: %v", b.Object, err)
}

// browse serves a backup until end is called, which returns the server's error.
func (l *life) browse(targetFiles string, b stored) (_ *nbd.Client, end func() error) {
	api := get(openapi.NewClientWithResponses("http://127.0.0.1", openapi.WithHTTPClient(noCluster{})))(l)
	o := manage.Options{API: api, Daemons: l.admin.cluster.Daemons, Hostname: "h1", Targets: targetFiles}
	m := get(manage.New(o))(l)
	ctx, cancel := context.WithCancel(l.Context())
	socket, ready, ended := filepath.Join(l.TempDir(), "s"), make(chan struct{}), make(chan error, 1)
	go func() {
		name := manage.SnapshotName{Volume: b.Volume.ID, Snapshot: b.id()}
		ended <- m.ServeBackup(ctx, b.target.name, name, socket, func(manage.ServedBackup) error {
			close(ready)
			return nil
		})
	}()
	l.Cleanup(cancel)
	select {
	case <-ready:
	case err := <-ended:
		l.Fatalf("%s is not served: %v", b.Object, err)
	}
	client := get(nbd.Connect(ctx, get(net.Dial("unix", socket))(l), "", ""))(l)
	return client, sync.OnceValue(func() error {
		client.Close()
		cancel()
		return <-ended
	})
}

// copyOf copies a target to a new folder, and writes the copy's file to a folder of targets' files.
func (l *life) copyOf(t *target, targetFiles string) *target {
	copied := &target{name: t.name, key: t.key, opened: t.opened}
	copied.dir = l.TempDir()
	l.mirror(t, copied, "")
	file := get(targetfile.Folder(l.Targets()).Read(t.name))(l)
	file.URL = "file://" + copied.dir
	l.ok(nil, targetfile.Folder(targetFiles).Write(file))
	return copied
}

// mirror adds the objects that a copy lacks, except for one. By its name, a backup's marker comes last.
func (l *life) mirror(from, to *target, except string) {
	l.settle()
	for _, name := range filesIn(from.dir, "") {
		file, whole := filepath.Join(to.dir, name), to.dir+"-next"
		content, err := os.ReadFile(filepath.Join(from.dir, name))
		if errors.Is(err, os.ErrNotExist) || name == except || errorOf(os.Stat(file)) == nil {
			continue
		}
		l.ok(nil, errors.Join(
			err, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(whole, content, 0o600), os.Rename(whole, file),
		))
	}
}
