package backup

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/volumes/targetfile"
)

// inFolder returns a site whose target is a new folder, and has the world's clock.
func (w *world) inFolder(v *fakeVolume) (_ *Site, _ targetfile.Folder, dir string) {
	files, dir, s := targetfile.Folder(w.TempDir()), w.TempDir(), v.site(nil)
	f, err := Init(w.Context(), files, "t", dir)
	w.must(err)
	s.Target, err = Open(w.Context(), f)
	w.must(err)
	w.Cleanup(s.Close)
	s.now = func() time.Time { return w.clock }
	return s, files, dir
}

// renews reports whether an operation writes both objects that each restore needs.
func (w *world) renews(dir string, operation func() error) bool {
	long, written := time.Unix(1, 0), 0
	for _, name := range []string{markerFile, keyCheck} {
		w.must(os.Chtimes(filepath.Join(dir, name), long, long))
	}
	w.must(operation())
	for _, name := range []string{markerFile, keyCheck} {
		info, err := os.Stat(filepath.Join(dir, name))
		if w.must(err); info.ModTime().After(long) {
			written++
		}
	}
	w.want(written != 1, "only one of the two objects was written")
	return written == 2
}

func TestBackupsRenewWhatEachRestoreNeeds(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.emptyVolume()
	s, files, dir := w.inFolder(v)
	backUp := func(after time.Duration, refreshSeconds int64) func() error {
		return func() (err error) {
			w.clock = w.clock.Add(after)
			v.policy, err = schedule.New(schedule.Policy{
				Name: "p", EverySeconds: 60, KeepLast: 9, Backup: "t", RefreshSeconds: refreshSeconds,
			})
			w.must(err)
			return errorOf(s.Backup(t.Context(), v.write(0).snapshots[len(v.snapshots)-1].ID.String(), v.policy))
		}
	}
	const month = 30 * 86400
	w.want(w.renews(dir, backUp(0, month)), "objects of unknown age are not renewed")
	w.want(!w.renews(dir, backUp(time.Hour, month)), "each backup adds two versions")
	w.want(w.renews(dir, backUp(schedule.Day, month)), "the objects are not renewed after a day")
	w.want(w.renews(dir, backUp(schedule.Day, 0)), "a full backup is locked for longer than these objects")
	w.clock = w.clock.Add(-5 * schedule.Day)
	w.want(w.renews(dir, func() error { return s.PutFile(t.Context(), "etcd/c/a", strings.NewReader("x")) }),
		"a backup of etcd does not renew objects that a wrong clock has dated")

	f, err := files.Read("t")
	w.must(err)
	again, err := Open(t.Context(), f)
	w.must(err)
	again.Close()
}

func TestInitRepairsBothObjectsAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.emptyVolume()
	s, files, dir := w.inFolder(v)
	w.must(errorOf(s.Backup(t.Context(), v.write(0).snapshots[0].ID.String(), nil)))
	w.must(cmp.Or(os.Remove(filepath.Join(dir, markerFile)), os.Remove(filepath.Join(dir, keyCheck))))

	_, err := Init(t.Context(), files, "other", dir) // as on a host without the target's file
	w.want(err != nil, "a used place has got a new key")
	f, err := Init(t.Context(), files, "t", dir)
	w.must(err)
	target, err := Open(t.Context(), f)
	w.must(err)
	defer target.Close()
	all, err := target.Find(t.Context(), Query{})
	w.must(err)
	w.must(target.Restore(t.Context(), all[0], w.emptyVolume().Import))
}

// The marker's mode says which users share a folder.
func TestRenewalKeepsAFolderShared(t *testing.T) {
	t.Parallel()
	for _, mode := range []os.FileMode{0o600, 0o660, 0o666} {
		w := newWorld(t)
		s, _, dir := w.inFolder(w.emptyVolume())
		w.must(os.Chmod(filepath.Join(dir, markerFile), mode))
		w.want(w.renews(dir, func() error { return s.renew(t.Context(), 0) }), "the objects are not renewed")
		for _, name := range []string{markerFile, keyCheck} {
			info, err := os.Stat(filepath.Join(dir, name))
			w.must(err)
			want := mode
			if mode == 0o600 && name == keyCheck && os.Geteuid() == 0 && agentsOf(dir).uid == 0 {
				want = 0o644 // for the folder's next owner
			}
			w.want(info.Mode() == want, "%s has the mode %v, want %v", name, info.Mode(), want)
		}
	}
}

func TestRefreshSendsWhatAWrongClockHasDated(t *testing.T) {
	t.Parallel()
	for _, years := range []int{0, 5} {
		w := newWorld(t)
		w.clock = w.clock.AddDate(years, 0, 0)
		v := w.volume()
		w.clock = w.clock.AddDate(-years, 0, 0)
		b := v.write().backupWhole()
		w.want(b.Added == b.Data, "after a clock %d years ahead, %d of %d bytes are sent again", years, b.Added, b.Data)
	}
}
