package agent

import (
	"context"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/test/await"
)

// shut is a medium that takes no zeroes until it is opened.
type shut struct {
	pmemlog.Medium
	open chan struct{}
}

func (m shut) WriteAt(p []byte, off int64) error {
	if len(p) == createPiece { // as only the creation of a replica writes
		<-m.open
	}
	return m.Medium.WriteAt(p, off)
}

// replica is a log's only one, as the control plane shows it.
func (c *cluster) replica(log *openapi.Log) openapi.Replica {
	c.t.Helper()
	r, err := c.api.GetLogWithResponse(c.t.Context(), log.LogID)
	if err != nil || r.JSON200 == nil {
		c.t.Fatalf("log %s: %v", log.Name, err)
	}
	return r.JSON200.Replicas[0]
}

// slowly starts an agent that takes minutes for the replica of a new log, and waits until it
// has begun with one.
func (c *cluster) slowly(o Options) (*running, *openapi.Log) {
	c.t.Helper()
	c.capacity, o.CreateRate = 6<<20, minScrubRate
	a := start(c.t, o)
	c.untilState(a.ID(), openapi.DaemonUp)
	log := c.createLog("l", 1)
	await.Until(c.t, "the replica is being created", func() bool { return a.catalog.unwritten() > 0 })
	return a, log
}

// The replica of a new log is created without a writer, and holds nothing then.
func TestReplicaIsCreatedBeforeItIsNeeded(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	a := start(t, c.options("d1"))
	c.untilState(a.ID(), openapi.DaemonUp)
	log := c.createLog("l", 1)
	await.Until(t, "the replica is there", func() bool {
		r := c.replica(log)
		return r.Reported != nil && r.Reported.UnwrittenBytes == 0
	})
	if r := c.replica(log); r.State != openapi.ReplicaAllocated || r.Missing || r.Reported.Epoch != 0 || r.Reported.DurableLSN != 0 {
		t.Errorf("the replica is %+v, %+v", r, r.Reported)
	}
	write(t, a.Addr(), hello(t, c.open(log), 0), nil).commit("one")
}

// The control plane hears how much is still to be written.
func TestProgressOfACreation(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	open := make(chan struct{})
	o := c.options("d1")
	o.wrap = func(m pmemlog.Medium) pmemlog.Medium { return shut{m, open} }
	a := start(t, o)
	defer close(open)
	c.untilState(a.ID(), openapi.DaemonUp)
	log := c.createLog("l", 1)
	await.Until(t, "the progress is shown", func() bool {
		r := c.replica(log).Reported
		return r != nil && r.UnwrittenBytes > 0 && r.UnwrittenBytes <= r.Bytes
	})
}

// A writer does not wait for the pace of a creation in the background.
func TestWriterHurriesACreation(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	a, log := c.slowly(c.options("d1"))
	write(t, a.Addr(), hello(t, c.open(log), 0), nil).commit("one")
}

// A log that is deleted while its replica is being created leaves nothing of it.
func TestRemovalEndsACreation(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	a, log := c.slowly(c.options("d1"))
	if _, err := c.api.DeleteLogWithResponse(t.Context(), log.LogID, nil); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "its space is free again", func() bool { return c.daemon(a.ID()).ReservedBytes == 0 })
	if free := a.pool.Free(); free.Free != free.Total {
		t.Errorf("free are %+v", free)
	}
	spec := pmemlog.Spec{Replica: format.ID(uuid.MustParse(log.Replicas[0].ReplicaID))}
	if cr, _ := a.catalog.claim(context.Background(), spec); cr != nil {
		t.Error("a removed replica is created anew")
	}
}

// An agent that ends during a creation leaves no replica and no space taken. The next one
// goes on with it.
func TestRestartDuringACreation(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	o := c.options("d1")
	a, log := c.slowly(o)
	a.end()
	p, err := pmemlog.OpenFilePool(o.poolPath())
	if err != nil {
		t.Fatal(err)
	}
	if free := p.Free(); len(p.Replicas()) > 0 || free.Free != free.Total {
		t.Errorf("the pool has %d replicas, free are %+v", len(p.Replicas()), free)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	a = start(t, o)
	await.Until(t, "the replica is there", func() bool {
		r := c.replica(log).Reported
		return r != nil && r.UnwrittenBytes == 0
	})
	write(t, a.Addr(), hello(t, c.open(log), 0), nil).commit("one")
}
