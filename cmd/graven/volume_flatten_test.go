package main

import (
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/test/testseed"
	"github.com/gravenio/graven/openapi"
)

// beforeFlatten is the last release that can't flatten a clone.
const beforeFlatten = "0.8.0"

func (h *torture) endGateway() {
	h.t.Helper()
	h.gateway.signal(h.t, syscall.SIGTERM)
	h.gateway.exit(h.t)
}

// replaceByClone stops the gateway, gives the clients a clone of their volume under the same name,
// and returns the ID of the former volume, whose name is now origin.
func (h *torture) replaceByClone() (origin string) {
	h.t.Helper()
	h.ok(h.fill(h.socket, h.filled))
	h.endGateway()
	v := h.show().volume("v1")
	h.graven("volume", "snapshot", "create", "v1@template")
	for _, e := range h.show().volume("v1").Hosts { // the clients wait
		h.graven("volume", "release", "v1", "--entry", e.EntryID)
	}
	h.graven("volume", "rename", "v1", "origin")
	h.graven("volume", "create", "v1", "--from", "origin@template", "--capacity", "64MiB")
	h.ok(os.Remove(h.socket + ".lock")) // else the gateway knows the clients as those of another volume, and refuses them
	return v.VolumeID
}

func (h *torture) removeOrigin() { h.graven("volume", "rm", "origin", "--snapshots", "--yes") }

func (h *torture) wantNoObjects(origin string) {
	h.t.Helper()
	if n := objectsIn(h.t, h.store, origin); n > 0 {
		h.t.Errorf("the store has %d objects of the deleted origin", n)
	}
}

// flattenClone replaces the volume by its clone, and deletes the origin. A flatten of the idle clone
// is killed, and the clients use the volume before the next flatten finishes.
func (h *torture) flattenClone() {
	h.t.Helper()
	origin := h.replaceByClone()
	h.removeOrigin()
	clone := h.show().volume("v1").VolumeID
	before := objectsIn(h.t, h.store, clone)
	p := start(h.t, nil, "volume", "flatten", "v1", "--rate", "2MiB", "--api", h.api)
	h.until("the flatten has copied objects", func() bool { return objectsIn(h.t, h.store, clone) >= before+4 })
	p.signal(h.t, []syscall.Signal{syscall.SIGKILL, syscall.SIGINT}[h.turns%2])
	p.exit(h.t)
	h.serve()
	h.more()
	h.compareDisk(slices.Concat(h.areas, []sectors{h.filled})...)

	h.endGateway()
	h.graven("volume", "flatten", "v1")
	h.wantNoObjects(origin)
	h.serve()
}

// flattenDuring flattens the served volume, and calls fault when the job has copied something.
func (h *torture) flattenDuring(fault func()) {
	h.t.Helper()
	p := start(h.t, nil, "volume", "flatten", "v1", "--rate", "8MiB", "--api", h.api)
	h.until("the flatten has copied an object", func() bool {
		return slices.ContainsFunc(shown[openapi.JobList](h.site, "job", "ls", "--volume", "v1", "--unfinished").Items, func(j openapi.Job) bool {
			return j.Progress != nil && j.Progress.Done > 0
		})
	})
	fault()
	if status := p.exit(h.t); status != 0 {
		h.t.Fatalf("flatten: exit status %d: %s\n%s", status, p.stderr(), h.gateway.stderr())
	}
	if from := h.show().volume("v1").ClonedFrom; from != nil {
		h.t.Errorf("after the flatten, the volume is a clone of %+v", from)
	}
}

// flattenServed replaces the volume by its clone, and flattens the clone under load while gateways
// are killed. The origin is deleted before or after that, and leaves nothing.
func (h *torture) flattenServed() {
	h.t.Helper()
	origin, first := h.replaceByClone(), h.random.IntN(2) == 0
	h.serve()
	if first {
		h.removeOrigin()
	}
	h.flattenDuring(func() {
		h.nap(2 * time.Second)
		h.killOpeningGateways()
	})
	if !first {
		h.removeOrigin()
	}
	h.wantNoObjects(origin)
}

// The command flattens a clone. An older gateway serves the partly flattened and the flattened
// volume, and the older check accepts the result.
func TestVolumeFlatten(t *testing.T) {
	skipShort(t)
	older := releasedProgram(t, beforeFlatten)
	h := newTorture(t, rand.New(rand.NewPCG(testseed.New(t), 0)))
	h.program, h.turns = older, 1 // an interrupted command records what it has copied
	h.flattenClone()
	h.more()
	h.compareDisk(slices.Concat(h.areas, []sectors{h.filled})...)
	runOf(t, older, "volume", "check", "v1", "--api", h.api)

	h.replaceByClone()
	h.serve()
	if _, stderr, status := graven(t, nil, "volume", "flatten", "v1", "--api", h.api); status != exitFailed || !strings.Contains(stderr, "upgrade") {
		t.Errorf("with an older gateway: exit status %d: %s", status, stderr)
	}
}

// A clone in a folder is flattened under load while its gateways are killed, and is then moved.
func TestFlattenServed(t *testing.T) {
	skipShort(t)
	h := newTorture(t, rand.New(rand.NewPCG(testseed.New(t), 0)))
	h.flattenServed()
	h.moveAway()
	h.compareDisk(slices.Concat(h.areas, []sectors{h.filled})...)
}

// A clone on the daemons' disks is flattened under load, while its gateway and the agent of a copy
// are killed. Each copy is whole afterwards, and the disks forget the deleted origin.
func TestFlattenOnDisks(t *testing.T) {
	skipShort(t)
	h := newCopiesLoad(t, 3, 2)
	origin := h.replaceByClone()
	h.serve()
	h.removeOrigin()
	h.graven("volume", "snapshot", "create", "v1@before")
	h.flattenDuring(func() {
		if _, stderr, status := graven(t, nil, "volume", "create", "v2", "--from", "v1@before", "--capacity", "64MiB", "--api", h.api); status == 0 || !strings.Contains(stderr, "flattens") {
			t.Errorf("a clone during the flatten: exit status %d: %s", status, stderr)
		}
		agent := h.agentOf("d2")
		h.ok(agent.Kill())
		h.killGateway()
		h.ok(agent.Start())
		h.serve()
	})
	h.twoComplete("v1")
	h.until("the origin's copies are gone", func() bool { return len(h.objects("d1", origin))+len(h.objects("d2", origin)) == 0 })
	h.graven("volume", "check", "v1")
	h.compareStored()
}

// A clone in S3 is flattened under load, while the server is restarted.
func TestFlattenOnS3(t *testing.T) { // not in parallel: it sets keys in the environment
	if testing.Short() {
		t.Skip("it takes long")
	}
	s3 := startS3(t)
	store := "s3://volumes/a?endpoint=" + s3.Endpoint
	h := newCopiesLoad(t, 3, 0, "--store", store)
	origin := h.replaceByClone()
	h.serve()
	h.removeOrigin()
	hasOrigin := func() bool {
		_, err := os.Stat(s3.Folder("volumes", "a/"+origin))
		return err == nil
	}
	if !hasOrigin() {
		t.Fatal("the bucket lacks the origin before the flatten")
	}
	h.flattenDuring(func() {
		s3.Stop(t)
		h.nap(2 * time.Second)
		s3.Restart(t)
	})
	h.until("the origin's objects are gone", func() bool { return !hasOrigin() })
	h.graven("volume", "check", "v1")
	h.compareStored()
}
