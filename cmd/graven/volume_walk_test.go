package main

import (
	"bytes"
	"path/filepath"
	"syscall"
	"testing"
)

// The walk of `make test`, which needs no other program: a volume on the agents' disks is written, and has a snapshot and a clone. Then the gateway and an agent
// with a copy are killed, and all three still have their data.
func TestVolumeWalk(t *testing.T) {
	t.Parallel()
	h := newIdleSite(t)
	sockets, used := t.TempDir(), sectors{0, 1 << 20 / sector}
	serve := func(volume string) *process {
		gateway := start(t, nil, "volume", "serve", volume, "--socket", filepath.Join(sockets, volume), "--api", h.api)
		gateway.await(t, "is ready at")
		return gateway
	}
	// use writes, unless id is 0, and then reads.
	use := func(volume string, id uint32) []byte {
		c, err := dialNBD(filepath.Join(sockets, volume))
		h.ok(err)
		defer c.Close()
		requests := []*nbdRequest{{command: nbdWrite, sectors: used, id: id}, {command: nbdRead, sectors: used}}
		if id == 0 {
			requests = requests[1:]
		}
		for _, r := range requests {
			if h.ok(c.exchange(r)); !r.answered || r.code != 0 {
				t.Fatalf("command %d to %s: answered is %t, with error %d", r.command, volume, r.answered, r.code)
			}
		}
		return requests[len(requests)-1].data
	}
	h.graven("volume", "create", "v1", "--size", "32MiB", "--capacity", "64MiB", "--store", "cluster://")
	gateway := serve("v1")
	monday := use("v1", 1)
	h.graven("volume", "snapshot", "create", "v1@monday")
	h.graven("volume", "create", "v2", "--from", "v1@monday", "--capacity", "64MiB")
	tuesday := use("v1", 2)
	if bytes.Equal(monday, tuesday) {
		t.Fatal("a write has changed nothing")
	}
	gateway.signal(t, syscall.SIGKILL)
	gateway.exit(t)
	h.ok(h.agentOf("d1").Kill())

	serve("v1")
	compare(t, use("v1", 0), tuesday)
	serve("v2")
	compare(t, use("v2", 0), monday)
	use("v2", 3)
	compare(t, use("v1", 0), tuesday)
}
