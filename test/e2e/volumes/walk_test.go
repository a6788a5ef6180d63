package volumes

import (
	"bytes"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
)

// The walk of `make test`, which needs no other program: a volume on the agents' disks is written, and has a snapshot and a clone. Then the gateway and an agent
// with a copy are killed, and all three still have their data.
func TestVolumeWalk(t *testing.T) {
	t.Parallel()
	h := e2e.NewIdleSite(t, e2e.ShortLease)
	sockets, used := t.TempDir(), nbdload.Sectors{First: 0, End: 1 << 20 / nbdload.Sector}
	serve := func(volume string) *e2e.Process {
		gateway := e2e.Start(t, nil, "volume", "serve", volume, "--socket", filepath.Join(sockets, volume), "--api", h.API)
		gateway.Await(t, "is ready at")
		return gateway
	}
	// use writes, unless id is 0, and then reads.
	use := func(volume string, id uint32) []byte {
		c, err := nbdload.Dial(filepath.Join(sockets, volume))
		h.OK(err)
		defer c.Close()
		requests := []*nbdload.Request{{Command: nbdload.Write, Sectors: used, ID: id}, {Command: nbdload.Read, Sectors: used}}
		if id == 0 {
			requests = requests[1:]
		}
		for _, r := range requests {
			if h.OK(c.Exchange(r)); !r.Answered || r.Code != 0 {
				t.Fatalf("command %d to %s: answered is %t, with error %d", r.Command, volume, r.Answered, r.Code)
			}
		}
		return requests[len(requests)-1].Data
	}
	h.Graven("volume", "create", "v1", "--size", "32MiB", "--capacity", "64MiB", "--store", "cluster://")
	gateway := serve("v1")
	monday := use("v1", 1)
	h.Graven("volume", "snapshot", "create", "v1@monday")
	h.Graven("volume", "create", "v2", "--from", "v1@monday", "--capacity", "64MiB")
	tuesday := use("v1", 2)
	if bytes.Equal(monday, tuesday) {
		t.Fatal("a write has changed nothing")
	}
	gateway.Send(t, syscall.SIGKILL)
	gateway.Exit(t)
	h.OK(h.Agent("d1").Kill())

	serve("v1")
	e2e.Compare(t, use("v1", 0), tuesday)
	serve("v2")
	e2e.Compare(t, use("v2", 0), monday)
	use("v2", 3)
	e2e.Compare(t, use("v1", 0), tuesday)
}
