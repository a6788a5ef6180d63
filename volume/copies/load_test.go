package copies

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/format"
)

// A copy's objects can be read although its own file is damaged, or its file system has no byte left.
func TestObjectsOutlastTrouble(t *testing.T) {
	t.Parallel()
	for what, trouble := range map[string]func(t *testing.T, dir string){
		"a damaged record": func(t *testing.T, dir string) { write(t, filepath.Join(Folder(dir, copyID), recordName), "x") },
		"a full file system": func(t *testing.T, dir string) {
			for err := error(nil); !errors.Is(err, unix.ENOSPC); {
				var f *os.File
				if f, err = os.CreateTemp(dir, ""); err == nil {
					_, err = f.Write(make([]byte, 1024))
					err = errors.Join(err, unix.Fallocate(int(f.Fd()), 0, 0, 1<<20), f.Sync(), f.Close())
				}
				if err != nil && !errors.Is(err, unix.ENOSPC) {
					t.Fatal(err)
				}
			}
		},
	} {
		t.Run(what, func(t *testing.T) {
			dir := formatted(t, disk.Ext4(t, 14<<20))
			d := opened(t, dir, Options{})
			if err := d.Create(copyID, ownerID); err != nil {
				t.Fatal(err)
			}
			name, b := put(t, serve(t, d, Handler(d)), format.KindSegment, 1, 3)
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
			trouble(t, dir)
			d = opened(t, dir, Options{})
			c := serve(t, d, Handler(d))
			if err := errors.Join(c.Get(t.Context(), name, 0, make([]byte, len(b))), c.Delete(t.Context(), name), d.Close()); err != nil {
				t.Error(err)
			}
			if d = opened(t, dir, Options{}); d.Status().Opens != 3 || d.Copies()[0].Volume != ownerID {
				t.Errorf("the disk is %+v, with %+v", d.Status(), d.Copies())
			}
		})
	}
}
