package copies

import (
	"maps"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/copies"
)

// An agent does not sync deletions, so a power cut can bring objects back. The gateway deletes them again, whether it has opened the volume before the cut or
// while the host was down.
func TestPowerCutUndoesDeletions(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.LongLease)
	h.Written("v1", 8<<20)
	all := h.Copies("v1")
	at := all[slices.IndexFunc(all, func(c openapi.VolumeCopy) bool { return c.DaemonID == "d1" })]
	folder, image := filepath.Join(copies.Folder(h.Disk("d1"), at.CopyID), at.VolumeID), filepath.Join(t.TempDir(), "image")
	h.Tool("cp", "-a", folder, image)
	content := h.Overwrite("v1", 8<<20)
	objects := func(daemon string) []string { return slices.Sorted(maps.Keys(h.Objects(daemon, at.VolumeID))) }
	cut := func() {
		h.OK(h.Agent("d1").Kill())
		before := len(objects("d1"))
		h.Tool("cp", "-an", image+"/.", folder)
		if len(objects("d1")) == before {
			t.Fatal("no object has come back")
		}
	}
	restart := func(when string) {
		h.OK(h.Agent("d1").Start())
		tended(h, "the objects are deleted again "+when, func() bool { return slices.Equal(objects("d1"), objects("d2")) })
	}

	cut()
	gateway := e2e.Start(t, nil, "volume", "serve", "v1", "--socket", filepath.Join(t.TempDir(), "s"), "--api", h.API)
	gateway.Await(t, "is ready at")
	restart("after an open without the host")
	cut()
	restart("while the volume is served")
	gateway.Send(t, syscall.SIGTERM)
	gateway.Exit(t)
	h.Has("v1", content)
}
