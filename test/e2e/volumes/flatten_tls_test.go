package volumes

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/copies"
)

// With TLS, each agent gives the copied objects to a clone of a snapshot from before the flatten.
func TestFlattenWithTLS(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "512MiB")
	f := &cloneChain{t: t, flags: c.As("admin"), content: e2e.RandomBytes(1, 1<<20)}
	dir := t.TempDir()
	e2e.WriteFile(t, filepath.Join(dir, "image"), string(f.content))
	f.run("volume", "create", "v1", "--from", filepath.Join(dir, "image"), "--capacity", "64MiB", "--store", "cluster://")
	f.run("volume", "snapshot", "create", "v1@s")
	f.run("volume", "create", "v2", "--from", "v1@s", "--capacity", "64MiB")
	f.run("volume", "snapshot", "create", "v2@before")

	f.run("volume", "flatten", "v2")
	f.run("volume", "rm", "v1", "--snapshots", "--yes")
	f.run("volume", "create", "v3", "--from", "v2@before", "--capacity", "64MiB")

	user := e2e.NewCopyUser(t, c, "admin")
	granted, err := user.Grant("v3", openapi.ChangeCopiesRequest{})
	if err != nil || len(granted.Origins) == 0 {
		t.Fatalf("%+v, %v", granted, err)
	}
	for _, at := range granted.Origins {
		client, folder := user.Open(at, granted.Grant), copies.Folder(at.Dir, at.CopyID)
		files, _ := filepath.Glob(filepath.Join(folder, at.VolumeID, "*", "*")) // the pattern is valid
		if !slices.ContainsFunc(files, func(file string) bool {
			b, err := client.Tail(t.Context(), strings.TrimPrefix(file, folder+"/"), copies.MaxObject)
			return err == nil && bytes.Contains(b, f.content[:64])
		}) {
			t.Errorf("the clone does not get its blocks from daemon %s", at.DaemonID)
		}
	}
	f.run("volume", "snapshot", "create", "v3@now")
	f.wantSnapshot("v3@now")
}
