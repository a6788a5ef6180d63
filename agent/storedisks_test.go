package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/volume/copies"
)

func TestSameFolderTwice(t *testing.T) {
	t.Parallel()
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	for _, again := range []string{dir, dir + "/.", link} {
		o := Options{StoreDir: dir, MoreStoreDirs: []string{t.TempDir(), again}, StoreListen: "127.0.0.1:0"}
		if err := o.validateStore(); err == nil || !strings.Contains(err.Error(), again+" are the same folder") {
			t.Errorf("%s: %v", again, err)
		}
	}
}

func TestEachFolderRemembersItsDisk(t *testing.T) {
	t.Parallel()
	dir, all := t.TempDir(), []string{"/a", "/b", "/c"}
	for _, folder := range all {
		if err := saveDisk(dir, folder, false, copies.Incarnation{Disk: folder}); err != nil {
			t.Fatal(err)
		}
	}
	for _, folder := range all {
		if got, err := loadDisk(dir, folder); err != nil || got.Disk != folder {
			t.Errorf("%s has %+v: %v", folder, got, err)
		}
	}
}
