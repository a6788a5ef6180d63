package volumes

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
	"github.com/gravenio/graven/test/testseed"
)

// Each process that takes part in a change of the log is killed at a random moment, under clients that check each read.
func TestLogChangeIsKilledAndRepeated(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewCopiesSite(t, e2e.ShortLease, 3, 3, "--replicas", "1")
	logs := func() []openapi.Log { return e2e.Shown[openapi.LogList](h.Site, "log", "ls").Items }
	for round := range 6 {
		capacity, before := int64(65+round)<<20, h.Show().Volume("v1").Log.LogID
		set := []string{"volume", "set", "v1", "--replicas", "3", "--capacity", fmt.Sprint(capacity)}
		command := e2e.Start(t, nil, append(set, "--api", h.API)...)
		h.Until("the change has begun", func() bool {
			return slices.ContainsFunc(logs(), func(l openapi.Log) bool { return l.LogID != before })
		})
		h.Nap(50 * time.Millisecond << round)
		switch round % 5 {
		case 0:
			_ = command.Signal(syscall.SIGKILL) // it may have ended
		case 1:
			agent := h.Agents()[h.Random.IntN(3)]
			h.OK(agent.Kill())
			h.OK(agent.Start())
		case 2:
			(&e2e.PublishedSite{CopiesSite: h}).WithoutServers(func() {})
		default:
			h.KillGateway()
			h.Serve()
		}
		h.Up()
		h.Graven(set...)
		command.Exit(t)

		h.More()
		if all := logs(); len(all) != 1 || all[0].CapacityBytes != capacity || len(all[0].Replicas) != 3 {
			t.Fatalf("round %d: got the logs %+v, want one of %d bytes", round, all, capacity)
		}
	}
	h.PutObjects()
	h.KillGateway()
	h.Serve()
	h.CompareStored()
	h.Until("only the last log has space", func() bool {
		return !slices.ContainsFunc(h.Show().Daemons(), func(d openapi.Daemon) bool { return d.ReservedBytes > 80<<20 })
	})
}

func TestCopiesFollowChangedRules(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewCopiesSite(t, e2e.LongLease, 2, 2, "--replicas", "1")
	h.PutObjects()
	h.Graven("operator", "limits", "--grace", "2s")
	set := []string{"volume", "set", "v1", "--label", "tier=fast"}
	h.StartAgent(true, "--label", "tier=fast", "--label", "rack=a")
	h.Until("the disk is known", func() bool { return len(h.Disks()) == 3 })
	e2e.IdleSite{CopiesSite: h}.Fails("no-placement", set...) // the log fits, but only one copy does

	h.StartAgent(true, "--label", "tier=fast", "--label", "rack=b")
	h.Until("the disk is known", func() bool { return len(h.Disks()) == 4 })
	h.Graven(set...)
	h.Graven("volume", "set", "v1", "--failure-domain", "rack")
	if got := h.Show().Volume("v1").Log.Placement; got.FailureDomain != "rack" || got.Labels["tier"] != "fast" {
		t.Errorf("got %+v, want both rules", got)
	}
	h.WithoutLoad(func() { h.TwoComplete("v1", "d1", "d2") })
	h.CompareStored()

	h.Graven("volume", "set", "v1", "--label=")
	if got := h.Show().Volume("v1").Log.Placement; got.FailureDomain != "rack" || len(got.Labels) != 0 {
		t.Errorf("got %+v, want only the failure domain", got)
	}
}

// An agent's gateway has only the rights that its publication gives it.
func TestLogChangeOfAPublishedVolume(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls")
	do := func(args ...string) { e2e.Must(t, append(args, c.As("admin")...)...) }
	do("volume", "create", "v1", "--size", "8MiB", "--capacity", "64MiB", "--replicas", "1")
	do("volume", "publish", "v1")
	socket := filepath.Join(t.TempDir(), "s")
	e2e.Start(t, nil, append([]string{"volume", "serve", "v1", "--socket", socket}, c.As("admin")...)...).Await(t, "Ctrl-C")
	disk, random := nbdload.Sectors{End: 8 << 20 / nbdload.Sector}, rand.New(rand.NewPCG(testseed.New(t), 0))
	load := &nbdload.Load{Model: nbdload.NewModel(int(disk.End)), Socket: socket, Areas: []nbdload.Sectors{disk}}
	load.Start(1, random)
	t.Cleanup(load.Stop)
	goesOn := func() {
		want := load.Batches.Load() + 50
		await.Until(t, "the client goes on", func() bool { return len(load.Failed) > 0 || load.Batches.Load() > want })
		if len(load.Failed) > 0 {
			t.Fatal(<-load.Failed)
		}
	}

	goesOn()
	before := c.Show().Volume("v1").Log.Writer
	do("volume", "set", "v1", "--replicas", "3")
	goesOn()
	if l := c.Show().Volume("v1").Log; len(l.Replicas) != 3 || l.Writer.PID != before.PID {
		t.Errorf("got %+v with %+v, want 3 replicas and the process %d", l, l.Writer, before.PID)
	}
}
