package copies

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/objects"
)

// An origin is deleted while its clone is served, and then loses a host. The clone's gateway replaces that copy as soon as one of its own. With all hosts of the
// origin down, the clone shows that.
func TestCopiesOfADeletedOrigin(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.ShortLease)
	h.Written("origin", 1<<20)
	h.Graven("volume", "snapshot", "create", "origin@s")
	h.Graven("volume", "create", "clone", "--from", "origin@s", "--capacity", "64MiB")
	gateway := e2e.Start(t, nil, "volume", "serve", "clone", "--socket", filepath.Join(t.TempDir(), "s"), "--replace-after", "1s", "--api", h.API)
	gateway.Await(t, "is ready at")
	id := h.Show().Volume("origin").VolumeID
	h.Graven("volume", "rm", "origin", "--snapshots", "--yes")
	h.StartAgent(true)
	h.Until("the new disk is known", func() bool { return len(h.Disks()) == 3 })
	h.OK(h.Agent("d1").Kill())
	api := h.Show().Client().API()
	tended(h, "the origin has a new copy", func() bool {
		read := openapi.ChangeCopiesRequest{ClientLevel: release.ClientLevel}
		rsp, err := apicall.Checked(api.ChangeCopiesWithResponse(h.Ctx(), id, read))
		h.OK(err)
		return slices.ContainsFunc(rsp.JSON200.Copies, func(c openapi.VolumeCopy) bool { return c.DaemonID == "d4" && c.Complete })
	})
	h.OK(h.Agent("d2").Kill())
	h.OK(h.Agent("d4").Kill())
	h.Until("the clone shows its origin", func() bool {
		return strings.Contains(h.Graven("volume", "show", "clone"), "no complete copy of origin (deleted) can be read") &&
			strings.Contains(h.Graven("volume", "ls"), "origin origin (deleted): d")
	})
}

// A move is interrupted, and then a host of the idle volume is drained. The agents replace its copy, and leave the other store alone.
func TestIdleVolumeIsRepairedDuringAMove(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.LongLease)
	content, folder := h.Written("v1", 1<<20), t.TempDir()
	id, err := objects.CreateFolder(folder, uuid.NewString())
	h.OK(err)
	api := h.Show().Client().API()
	_, err = apicall.Checked(api.MoveVolumeWithResponse(h.Ctx(), "v1", openapi.VolumeStore{StoreID: id, URL: objects.Location{Dir: folder}.String()}))
	h.OK(err)
	h.StartAgent(true)
	h.Until("the new disk is known", func() bool { return len(h.Disks()) == 3 })
	h.Graven("daemon", "drain", "d1")
	tended(h, "the copy has moved", func() bool { return h.Holders("v1") == "d2 d4" })
	if stored, _ := filepath.Glob(filepath.Join(folder, "*", "*")); len(stored) > 0 {
		t.Errorf("an agent has stored %v", stored)
	}
	h.Graven("volume", "move", "v1", "--store", folder)
	h.Has("v1", content)
}
