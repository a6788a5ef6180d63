package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/objects"
)

// An origin is deleted while its clone is served, and then loses a host. The clone's gateway replaces that copy as soon as one of its own. With all hosts of the
// origin down, the clone shows that.
func TestCopiesOfADeletedOrigin(t *testing.T) {
	skipShort(t)
	h := newIdleSite(t)
	h.written("origin", 1<<20)
	h.graven("volume", "snapshot", "create", "origin@s")
	h.graven("volume", "create", "clone", "--from", "origin@s", "--capacity", "64MiB")
	gateway := start(t, nil, "volume", "serve", "clone", "--socket", filepath.Join(t.TempDir(), "s"), "--replace-after", "1s", "--api", h.api)
	gateway.await(t, "is ready at")
	id := h.show().volume("origin").VolumeID
	h.graven("volume", "rm", "origin", "--snapshots", "--yes")
	h.addAgent(true)
	h.until("the new disk is known", func() bool { return len(h.disks()) == 3 })
	h.ok(h.agentOf("d1").Kill())
	api := h.show().client().API()
	h.tended("the origin has a new copy", func() bool {
		rsp, err := apicall.Checked(api.ChangeCopiesWithResponse(h.ctx(), id, openapi.ChangeCopiesRequest{}))
		h.ok(err)
		return slices.ContainsFunc(rsp.JSON200.Copies, func(c openapi.VolumeCopy) bool { return c.DaemonID == "d4" && c.Complete })
	})
	h.ok(h.agentOf("d2").Kill())
	h.ok(h.agentOf("d4").Kill())
	h.until("the clone shows its origin", func() bool {
		return strings.Contains(h.graven("volume", "show", "clone"), "no complete copy of origin (deleted) can be read") &&
			strings.Contains(h.graven("volume", "ls"), "origin origin (deleted): d")
	})
}

// A move is interrupted, and then a host of the idle volume is drained. The agents replace its copy, and leave the other store alone.
func TestIdleVolumeIsRepairedDuringAMove(t *testing.T) {
	skipShort(t)
	h := newIdleSite(t)
	content, folder := h.written("v1", 1<<20), t.TempDir()
	id, err := objects.CreateFolder(folder, uuid.NewString())
	h.ok(err)
	api := h.show().client().API()
	_, err = apicall.Checked(api.MoveVolumeWithResponse(h.ctx(), "v1", openapi.VolumeStore{StoreID: id, URL: objects.Location{Dir: folder}.String()}))
	h.ok(err)
	h.addAgent(true)
	h.until("the new disk is known", func() bool { return len(h.disks()) == 3 })
	h.graven("daemon", "drain", "d1")
	h.tended("the copy has moved", func() bool { return h.holders("v1") == "d2 d4" })
	if stored, _ := filepath.Glob(filepath.Join(folder, "*", "*")); len(stored) > 0 {
		t.Errorf("an agent has stored %v", stored)
	}
	h.graven("volume", "move", "v1", "--store", folder)
	h.has("v1", content)
}
