package main

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// idleVolume creates the volume v1 with 16 MiB of data in a folder. It returns that folder, and the image of the data.
func idleVolume(t *testing.T, c *cluster) (store, image string) {
	t.Helper()
	store, image = t.TempDir(), filepath.Join(t.TempDir(), "disk.raw")
	if err := os.WriteFile(image, bytes.Repeat([]byte{1}, 16<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, "volume", "create", "v1", "--from", image, "--capacity", "64MiB", "--store", store, "--api", c.api)
	return store, image
}

// A volume that gets backups, and that no gateway ever serves, has its snapshots in the store and frees what it no longer needs.
func TestIdleVolumeFreesSpace(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	store, image := idleVolume(t, c)
	for _, name := range []string{"v1@a", "v1@b"} {
		before := c.volume("v1").Report.Checkpoint
		must(t, "volume", "snapshot", "create", name, "--api", c.api)
		if c.volume("v1").Report.Checkpoint == before {
			t.Errorf("only the log has %s", name)
		}
		must(t, "volume", "snapshot", "rm", name, "--api", c.api)
		must(t, "volume", "import", "v1", image, "--yes", "--api", c.api)
	}
	size := int64(0)
	err := filepath.WalkDir(store, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err == nil {
			size += info.Size()
		}
		return err
	})
	if err != nil || size > 20<<20 {
		t.Errorf("the store has %d bytes for 16 MiB: %v", size, err)
	}
}
