package e2e

import (
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/nbdload"
)

// EndGateway stops the gateway, and starts no other.
func (h *VolumeSite) EndGateway() {
	h.T.Helper()
	h.Gateway.Send(h.T, syscall.SIGTERM)
	h.Gateway.Exit(h.T)
}

// ReplaceByClone stops the gateway, gives the clients a clone of their volume under the same name,
// and returns the ID of the former volume, whose name is now origin.
func (h *VolumeSite) ReplaceByClone() (origin string) {
	h.T.Helper()
	h.OK(h.Fill(h.Socket, h.Filled))
	h.EndGateway()
	v := h.Show().Volume("v1")
	h.Graven("volume", "snapshot", "create", "v1@template")
	for _, e := range h.Show().Volume("v1").Hosts { // the clients wait
		h.Graven("volume", "release", "v1", "--entry", e.EntryID)
	}
	h.Graven("volume", "rename", "v1", "origin")
	h.Graven("volume", "create", "v1", "--from", "origin@template", "--capacity", "64MiB")
	h.OK(os.Remove(h.Socket + ".lock")) // else the gateway knows the clients as those of another volume, and refuses them
	return v.VolumeID
}

// RemoveOrigin deletes the volume that ReplaceByClone has replaced.
func (h *VolumeSite) RemoveOrigin() { h.Graven("volume", "rm", "origin", "--snapshots", "--yes") }

func (h *VolumeSite) wantNoObjects(origin string) {
	h.T.Helper()
	if n := ObjectsIn(h.T, h.Store, origin); n > 0 {
		h.T.Errorf("the store has %d objects of the deleted origin", n)
	}
}

// FlattenClone replaces the volume by its clone, and deletes the origin. A flatten of the idle clone
// is killed, and the clients use the volume before the next flatten finishes.
func (h *VolumeSite) FlattenClone() {
	h.T.Helper()
	origin := h.ReplaceByClone()
	h.RemoveOrigin()
	clone := h.Show().Volume("v1").VolumeID
	before := ObjectsIn(h.T, h.Store, clone)
	p := Start(h.T, nil, "volume", "flatten", "v1", "--rate", "2MiB", "--api", h.API)
	h.Until("the flatten has copied objects", func() bool { return ObjectsIn(h.T, h.Store, clone) >= before+4 })
	p.Send(h.T, []syscall.Signal{syscall.SIGKILL, syscall.SIGINT}[h.Turns%2])
	p.Exit(h.T)
	h.Serve()
	h.More()
	h.CompareDisk(slices.Concat(h.Areas, []nbdload.Sectors{h.Filled})...)

	h.EndGateway()
	h.Graven("volume", "flatten", "v1")
	h.wantNoObjects(origin)
	h.Serve()
}

// FlattenDuring flattens the served volume, and calls fault when the job has copied something.
func (h *VolumeSite) FlattenDuring(fault func()) {
	h.T.Helper()
	p := Start(h.T, nil, "volume", "flatten", "v1", "--rate", "8MiB", "--api", h.API)
	h.Until("the flatten has copied an object", func() bool {
		return slices.ContainsFunc(Shown[openapi.JobList](h.Site, "job", "ls", "--volume", "v1", "--unfinished").Items, func(j openapi.Job) bool {
			return j.Progress != nil && j.Progress.Done > 0
		})
	})
	fault()
	if status := p.Exit(h.T); status != 0 {
		h.T.Fatalf("flatten: exit status %d: %s\n%s", status, p.Stderr(), h.Gateway.Stderr())
	}
	if from := h.Show().Volume("v1").ClonedFrom; from != nil {
		h.T.Errorf("after the flatten, the volume is a clone of %+v", from)
	}
}

// FlattenServed replaces the volume by its clone, and flattens the clone under load while gateways
// are killed. The origin is deleted before or after that, and leaves nothing.
func (h *VolumeSite) FlattenServed() {
	h.T.Helper()
	origin, first := h.ReplaceByClone(), h.Random.IntN(2) == 0
	h.Serve()
	if first {
		h.RemoveOrigin()
	}
	h.FlattenDuring(func() {
		h.Nap(2 * time.Second)
		h.KillOpeningGateways()
	})
	if !first {
		h.RemoveOrigin()
	}
	h.wantNoObjects(origin)
}
