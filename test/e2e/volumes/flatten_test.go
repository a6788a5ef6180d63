package volumes

import (
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
	"github.com/gravenio/graven/test/testseed"
)

// The command flattens a clone. A gateway serves the partly flattened and the flattened volume.
func TestVolumeFlatten(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewVolumeSite(t, e2e.ShortLease, rand.New(rand.NewPCG(testseed.New(t), 0)))
	h.Turns = 1 // an interrupted command records what it has copied
	h.FlattenClone()
	h.More()
	h.CompareDisk(slices.Concat(h.Areas, []nbdload.Sectors{h.Filled})...)
	h.Graven("volume", "check", "v1")
}

// A clone in a folder is flattened under load while its gateways are killed, and is then moved.
func TestFlattenServed(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewVolumeSite(t, e2e.ShortLease, rand.New(rand.NewPCG(testseed.New(t), 0)))
	h.FlattenServed()
	h.MoveAway()
	h.CompareDisk(slices.Concat(h.Areas, []nbdload.Sectors{h.Filled})...)
}

// A clone on the daemons' disks is flattened under load, while its gateway and the agent of a copy
// are killed. Each copy is whole afterwards, and the disks forget the deleted origin.
func TestFlattenOnDisks(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewCopiesSite(t, e2e.ShortLease, 3, 2)
	origin := h.ReplaceByClone()
	h.Serve()
	h.RemoveOrigin()
	h.Graven("volume", "snapshot", "create", "v1@before")
	h.FlattenDuring(func() {
		if _, stderr, status := e2e.Run(t, nil, "volume", "create", "v2", "--from", "v1@before", "--capacity", "64MiB", "--api", h.API); status == 0 || !strings.Contains(stderr, "flattens") {
			t.Errorf("a clone during the flatten: exit status %d: %s", status, stderr)
		}
		agent := h.Agent("d2")
		h.OK(agent.Kill())
		h.KillGateway()
		h.OK(agent.Start())
		h.Serve()
	})
	h.TwoComplete("v1")
	h.Until("the origin's copies are gone", func() bool { return len(h.Objects("d1", origin))+len(h.Objects("d2", origin)) == 0 })
	h.Graven("volume", "check", "v1")
	h.CompareStored()
}

// A clone in S3 is flattened under load, while the server is restarted.
func TestFlattenOnS3(t *testing.T) { // not in parallel: it sets keys in the environment
	if testing.Short() {
		t.Skip("it takes long")
	}
	s3 := e2e.StartS3(t)
	store := "s3://volumes/a?endpoint=" + s3.Endpoint
	h := e2e.NewCopiesSite(t, e2e.LongLease, 3, 0, "--store", store)
	origin := h.ReplaceByClone()
	h.Serve()
	h.RemoveOrigin()
	hasOrigin := func() bool {
		_, err := os.Stat(s3.Folder("volumes", "a/"+origin))
		return err == nil
	}
	if !hasOrigin() {
		t.Fatal("the bucket lacks the origin before the flatten")
	}
	h.FlattenDuring(func() {
		s3.Stop(t)
		h.Nap(2 * time.Second)
		s3.Restart(t)
	})
	h.Until("the origin's objects are gone", func() bool { return !hasOrigin() })
	h.Graven("volume", "check", "v1")
	h.CompareStored()
}
