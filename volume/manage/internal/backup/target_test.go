package backup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/gravenio/graven/internal/volumes/targetfile"
	tools "github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/miniotest"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// initAndUse makes a place a target with two backups, and deletes the first one.
func (w *world) initAndUse(place string) (*targetfile.File, *Target) {
	ctx, files := w.Context(), targetfile.Folder(w.TempDir())
	f, err := Init(ctx, files, "t", place)
	w.must(err)
	again, err := Init(ctx, files, "t", place)
	w.want(err == nil && *again == *f, "a repeated init has changed the file: %v", err)
	w.want(errorOf(Init(ctx, files, "other", place)) != nil, "a target has got a second key")
	w.Setenv("AWS_SECRET_ACCESS_KEY", "from here on, only the file has the key")
	wrong := *f
	wrong.Identity = w.key.String()
	w.want(errorOf(Open(ctx, &wrong)) != nil, "a wrong identity opens the target")

	v := w.emptyVolume()
	s := v.site(nil)
	s.Target, err = Open(ctx, f)
	w.must(err)
	w.Cleanup(s.Close)
	for i := range 2 {
		w.must(errorOf(s.Backup(ctx, v.write(uint64(i), 2*perRegion).snapshots[i].ID.String(), nil)))
	}
	all, err := s.Find(ctx, Query{})
	w.must(err)
	w.must(cmp.Or(s.Delete(ctx, all[:1], false, s.Feedback), s.Restore(ctx, all[1], w.emptyVolume().Import)))
	left, err := s.listPieces(ctx, v.id, "")
	w.want(len(left) == 1, "%d runs have pieces: %v, %q", len(left), err, s.Feedback.Warnings())
	return f, s.Target
}

func TestLockedBucket(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts an S3 server")
	}
	w, s3 := newWorld(t), miniotest.Start(t)
	s3.MakeLockedBucket(t, "locked")
	t.Setenv("AWS_ACCESS_KEY_ID", s3.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3.SecretKey)
	f, _ := w.initAndUse("s3://locked/prod?endpoint=" + s3.Endpoint)
	f.SecretAccessKey += "x"
	text := fmt.Sprint(errorOf(Open(t.Context(), f)))
	w.want(strings.Contains(text, "target's file") && !strings.Contains(text, s3.SecretKey), "a wrong S3 key: %s", text)
}

func TestFolder(t *testing.T) {
	w, dir, owner := newWorld(t), t.TempDir(), cmp.Or(os.Geteuid(), 4242)
	if os.Chown(dir, owner, -1) != nil { // a user namespace may have only root
		owner = 0
	}
	f, target := w.initAndUse(dir)
	runs, _ := filepath.Glob(dir + "/pieces/*/*")
	w.want(len(runs) == 1, "the runs have the folders %q", runs)
	w.must(filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		var st syscall.Stat_t
		w.want(syscall.Stat(path, &st) == nil && int(st.Uid) == owner, "%s belongs to user %d", path, st.Uid)
		return err
	}))
	w.must(os.WriteFile(runs[0]+"/000001.new-X", []byte("half"), 0o600))
	all, err := target.Find(t.Context(), Query{})
	w.must(err)
	w.must(target.Delete(t.Context(), all, true, &feedback.Sink{}))
	left, _ := filepath.Glob(dir + "/*/*/*")
	w.want(len(left) == 0, "%q are left", left)
	f.URL = t.TempDir()
	w.want(errorOf(Open(t.Context(), f)) != nil, "an empty mount point is taken for the target")
}

func TestRequestToAHungFolderEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := make(chan error)
		defer close(answer)
		if err := doInTime(t.Context(), func() error { return <-answer }); !errors.Is(err, errHangs) {
			t.Errorf("got %v", err)
		}
	})
}

func TestManualRestoresAFolderWithoutGraven(t *testing.T) {
	for _, tool := range []string{"python3", "age", "zstd"} {
		tools.Tool(t, tool)
	}
	w, dir := newWorld(t), t.TempDir()
	v := w.volume()
	v.disk.resize(regionSize + 2*cellSize)
	delete(v.disk.cells, 3)
	w.must(v.write(1).backup(nil))
	w.stored.Store("key", []byte(w.key.String()))
	for _, name := range w.names("") {
		path := filepath.Join(dir, name)
		w.must(cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, w.content(name), 0o600)))
	}
	page, err := os.ReadFile("../../../../docs/reference/backup-format.md")
	w.must(err)
	program := regexp.MustCompile("(?s)```python\n(.*?)```").FindSubmatch(page)[1]
	cmd := exec.Command("python3", "-c", string(program), "key", w.backups()[1].object(), "image")
	cmd.Dir, cmd.Stderr = dir, t.Output()
	w.must(cmd.Run())
	got, err := os.ReadFile(filepath.Join(dir, "image"))
	want := make([]byte, v.disk.size)
	w.must(cmp.Or(err, diskReader{now: v.disk}.Read(t.Context(), want, 0)))
	w.want(bytes.Equal(got, want), "the image differs from the snapshot")
}

func TestInitRepairsLostObjects(t *testing.T) {
	t.Parallel()
	w, files, dir := newWorld(t), targetfile.Folder(t.TempDir()), t.TempDir()
	f, err := Init(t.Context(), files, "t", dir)
	w.must(err)
	for _, name := range []string{markerFile, keyCheck} {
		w.must(os.Remove(filepath.Join(dir, name)))
		w.must(errorOf(Init(t.Context(), files, "t", dir)))
		target, err := Open(t.Context(), f)
		w.must(err)
		target.Close()
	}
	w.must(cmp.Or(os.RemoveAll(dir), os.Mkdir(dir, 0o700)))
	w.want(errorOf(Init(t.Context(), files, "t", dir)) != nil, "an empty mount point has become the target")
}
