package volumes

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

const createSmall = "volume create --capacity 64MiB --replicas 1 "

func (s *secretSite) wantPlaintext(want string, volumes ...string) {
	s.t.Helper()
	for _, name := range volumes {
		got := e2e.Decoded[struct{ Plaintext string }](s.t, s.run("volume show -o json", name))
		if got.Plaintext != want {
			s.t.Errorf("the plaintext of volume %s is %q, want %q", name, got.Plaintext, want)
		}
	}
}

// An agent flattens a clone of a clone, and a gateway the clone.
func TestFlattenLeavesNoPlaintext(t *testing.T) {
	e2e.Long(t)
	data, image := t.TempDir(), filepath.Join(t.TempDir(), "image")
	s := newSecretSite(t, data)
	s.image = s.image[:1<<20]
	e2e.WriteFile(t, image, string(s.image))
	s.run(createSmall+"old --from", image)
	s.run("volume snapshot create old@a")
	s.run(createSmall + "v --from old@a --encrypt")
	s.run("volume snapshot create v@b")
	s.run(createSmall + "heir --from v@b")
	s.run("volume snapshot create heir@c")
	s.run(createSmall + "fresh --size 1MiB --encrypt")
	s.wantPlaintext("", "old")
	s.wantPlaintext("some", "v", "heir")
	s.wantPlaintext("none", "fresh")
	s.refuses("stays readable: heir, v.", "master-key destroy default --dir", s.keys)

	s.run("volume flatten heir")
	g, guest := s.serve("v")
	s.run("volume flatten v")
	s.wantPlaintext("none", "v", "heir")
	guest.Close()
	g.Stop()
	s.run("volume rm old --snapshots --yes")
	s.wantImage("v@b")
	s.wantImage("heir@c")
	await.Until(t, "no store disk has plaintext", func() bool {
		return !slices.ContainsFunc([]string{"d1", "d2", "d3"}, func(daemon string) bool {
			return len(s.filesWith(filepath.Join(data, daemon, "store"), []byte(secretText))) > 0
		})
	})
}

func TestRestoreFollowsRotations(t *testing.T) {
	e2e.Long(t)
	data := t.TempDir()
	s := newSecretSite(t, data)
	s.run("target init nas", t.TempDir(), "--targets", filepath.Join(data, "targets"))
	s.awaitTarget()
	for _, key := range []string{"old", "new", "newest", "team"} {
		s.run("master-key create --dir", s.keys, key)
	}
	for _, name := range []string{"v", "gone", "other"} {
		s.run(createSmall+"--size 1MiB --master-key old", name)
		s.run("volume snapshot create " + name + "@a")
		s.run("backup create " + name + "@a")
	}
	const restore, remove = "backup restore --replicas 1 --to restored ", "volume rm --snapshots --yes "
	restores := func(what, arguments, want string) {
		t.Helper()
		s.run(restore + arguments)
		if got := s.Volume("restored").Encryption.MasterKey; got != want {
			t.Errorf("%s: the master key is %s, want %s", what, got, want)
		}
		s.run(remove + "restored")
	}
	s.run(remove + "gone")

	s.run("master-key rotate old new --volume v")
	restores("a volume that was rotated", "v@a", "new")
	restores("its standby", "v --standby", "new")
	restores("a deleted volume whose key is in use", "gone@a", "old")
	s.run("backup create v")
	s.run(remove + "v")
	restores("a deleted volume whose later backup has another key", "v@a", "new")

	s.run("master-key rotate old new")
	s.run("master-key rotate new newest")
	restores("a deleted volume, after two rotations", "gone@a", "newest")
	restores("a key that the request names", "gone@a --master-key old", "old")

	s.run(createSmall + "late --size 1MiB --master-key old")
	s.run("master-key rotate old team")
	s.refuses("rotated to new and team", restore+"gone@a")
}
