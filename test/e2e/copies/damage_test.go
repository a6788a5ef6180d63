package copies

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
)

// Objects are damaged in the copy that the gateway reads, and in both at different blocks. Reads are right, and the objects become whole again.
// Damage in the other copy alone waits for its daemon's scrub.
func TestVolumeCopiesDamaged(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewCopiesSite(t, e2e.LongLease, 3, 2)
	h.PutObjects()
	h.AwaitCopies("v1", "d1", "d2")
	v := h.Show().Volume("v1")
	var dirs []string
	for _, c := range v.Copies {
		dirs = append(dirs, copies.Folder(h.Disk(c.DaemonID), c.CopyID))
	}
	slices.Sort(dirs) // of the copies on its host, a gateway reads the first
	paths, err := filepath.Glob(filepath.Join(dirs[0], v.VolumeID, "s", "*"))
	h.OK(err)
	if len(paths) < 3 {
		t.Fatalf("the volume has the objects %q, want some", paths)
	}
	whole := map[string][]byte{}
	var spots []nbdload.Sectors // that are damaged
	for i, path := range paths {
		object := strings.TrimPrefix(path, dirs[0]+"/")
		name, ok := format.ParseName(object)
		b, err := os.ReadFile(path)
		if !ok || errors.Is(err, fs.ErrNotExist) { // it is just being stored, or was needed no longer
			continue
		}
		h.OK(err)
		trailer, extents, err := format.DecodeTail(b, name)
		h.OK(err)
		used := map[int]uint64{} // places of blocks that stay as they are, by index
		for _, e := range extents {
			if e.Place*nbdload.BlockSectors >= h.Filled.First {
				used[int(e.Index)], used[int(e.Index+e.Blocks-1)] = e.Place, e.Place+uint64(e.Blocks)-1
			}
		}
		if len(used) == 0 {
			continue
		}
		// The second copy is damaged first. Otherwise the gateway could repair the first copy from the
		// second copy in between, and would never read the second copy's damaged block.
		for k, dir := range slices.Backward(dirs[:1+i%2]) {
			block := slices.Sorted(maps.Keys(used))[k*(len(used)-1)]
			spots = append(spots, nbdload.Sectors{First: used[block] * nbdload.BlockSectors, End: (used[block] + 1) * nbdload.BlockSectors})
			damaged := bytes.Clone(b)
			damaged[format.BlockOffset(trailer.Version, trailer.Kind, int(trailer.Blocks), block)+7] ^= 1
			path := filepath.Join(dir, object)
			h.OK(os.WriteFile(path, damaged, 0o600))
			whole[path] = b
		}
	}
	var unrepaired string
	await.Until(t, func() string { return "the repair of " + unrepaired }, func() bool {
		h.CompareDisk(spots...)
		for path, b := range whole {
			if now, err := os.ReadFile(path); err == nil && !bytes.Equal(now, b) { // without a file, nothing needs it any more
				unrepaired = path
				return false
			}
		}
		return true
	})
	h.CompareStored()
}
