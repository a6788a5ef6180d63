package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// replace restores a backup in place, and returns how many pieces that has read.
func (v *fakeVolume) replace(b *Backup) (read int) {
	counting := func(r request) error {
		if r.verb == "get" && strings.HasPrefix(r.name, piecesFolder) {
			read++
		}
		return nil
	}
	v.must(v.site(counting).Replace(v.Context(), b, func(ctx context.Context, export io.Reader) error {
		r, err := rbddiff.NewReader(export)
		if err != nil {
			return err
		}
		if from := r.Header().From; from != "" {
			v.must(v.RollBack(ctx, v.snapshots.named(from)))
		}
		v.want(r.Header().To == "", "the disk gets the snapshot %s", r.Header().To)
		return errorOf(v.disk.apply(r))
	}))
	v.want(v.disk.equals(v.truth[b.identity]), "the disk differs from the backup of %s", b.Snapshot)
	return read
}

func TestReplaceReadsOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	w.must(v.write(2 * perRegion).backup(nil))
	w.must(v.write(perRegion).backup(nil))
	v.write(0)
	first := w.backups()[0]

	w.want(v.replace(first) == 0, "a backup whose snapshot the volume has is read")
	v.snapshots = v.snapshots[2:]
	w.want(v.replace(first) == 1, "more than the one changed region is read")
	v.snapshots = nil
	w.want(v.replace(first) == 2, "without a base, not all regions are read")
}

func TestReplaceGivesEachBackupFromAnyBase(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(testseed.New(t), 0))
	w := newWorld(t)
	v := w.volume()
	for range 10 {
		if random.IntN(3) == 0 {
			v.disk.resize(uint64(perRegion+random.IntN(2*perRegion)) * cellSize)
		}
		cells := v.disk.size / cellSize
		delete(v.disk.cells, random.Uint64N(7))
		w.must(v.write(random.Uint64N(cells), cells-1).backup(nil))
	}
	all := v.snapshots
	for _, b := range w.backups() {
		v.snapshots = history{all[random.IntN(len(all))]}
		v.replace(b)
	}
}

func TestSalvageRestoresTheRest(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	older := v.disk.clone()
	w.must(v.write(0, 2*perRegion).backup(nil))
	w.must(v.write(1).backup(nil))
	b, target := w.backups()[2], w.target(nil)
	lost, err := target.Salvage(t.Context(), b, &feedback.Sink{})
	w.want(err == nil && lost == nil && b.restoredAs().ID == b.SnapshotID, "an intact backup loses %v: %v", lost, err)

	for _, name := range w.names(piecesFolder + b.series + "/" + w.backups()[1].name) {
		w.stored.Store(name, []byte("rot"))
	}
	lost, err = target.Salvage(t.Context(), b, &feedback.Sink{})
	want := []openapi.LostRange{{LengthBytes: regionSize}, {OffsetBytes: 2 * regionSize, LengthBytes: regionSize}}
	w.want(err == nil && slices.Equal(lost, want), "lost %v: %v", lost, err)

	w.want(!w.backups()[2].Has(b.position(1)), "a restore of the whole backup would continue the salvage")

	got := newDisk(0)
	w.must(target.Restore(t.Context(), b, func(_ context.Context, export io.Reader) error {
		r, err := rbddiff.NewReader(export)
		w.must(err)
		s, err := got.apply(r)
		w.want(s.identity() != b.identity && b.IsOf(s.ID), "the snapshot %s has the wrong identity", s.Name)
		return err
	}))
	older.cells[1] = v.disk.cells[1]
	w.want(got.equals(older), "the disk has %v, want %v", got.cells, older.cells)
}

func TestFilesComeBackWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	w, ctx := newWorld(t), t.Context()
	target, content := w.target(nil), append(make([]byte, regionSize), 'x')
	w.must(target.PutFile(ctx, "f/a", bytes.NewReader(content[regionSize:])))
	w.must(target.PutFile(ctx, "f/c", bytes.NewReader(content)))
	w.want(w.target((&point{1}).kills).PutFile(ctx, "f/b", strings.NewReader("x")) != nil, "a cut-off file is written")
	names, err := target.Files(ctx, "f")
	w.want(slices.Equal(names, []string{"f/a", "f/c"}), "the files are %v: %v", names, err)

	var got bytes.Buffer
	w.must(target.GetFile(ctx, "f/c", &got))
	w.want(bytes.Equal(got.Bytes(), content), "%d other bytes came back", got.Len())
	w.stored.Store("f/c/000001", w.content("f/a/000000"))
	w.want(errors.Is(target.GetFile(ctx, "f/c", io.Discard), ErrDamaged), "the part of another file is read")

	w.must(target.DeleteFilesBefore(ctx, "f", "f/c"))
	w.want(len(w.names("f/")) == len(w.names("f/c/")), "the target has %v", w.names("f/"))
}

func TestDeletedFilesLeaveNoFolders(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	s, _, dir := w.inFolder(w.emptyVolume())
	for _, name := range []string{"f/b", "f/c"} {
		w.must(s.PutFile(t.Context(), name, strings.NewReader("x")))
	}
	w.must(os.Mkdir(filepath.Join(dir, "f/a"), 0o700)) // 0.11.0 has left it
	w.must(s.DeleteFilesBefore(t.Context(), "f", "f/c"))
	left, err := os.ReadDir(filepath.Join(dir, "f"))
	w.want(len(left) == 1 && left[0].Name() == "c", "the target has %v: %v", left, err)
}
