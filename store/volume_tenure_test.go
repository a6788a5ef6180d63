package store

import (
	"errors"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/test/await"
)

// servedOnH1 is a volume in an etcd of its own, which a gateway on h1 has opened.
type servedOnH1 struct {
	t             *testing.T
	s             *Store
	v             *Volume
	entry, holder string
	gateway       *OpenAnswer
}

func serveOnH1(t *testing.T) *servedOnH1 {
	t.Helper()
	c := &servedOnH1{t: t, s: startOwn(t, own(t, t.TempDir()), Options{}), holder: uuid.NewString()}
	c.v = makeVolume(t, c.s)
	c.entry = listHost(t, c.s, c.v, HostEnter, "h1")
	c.gateway = open(t, c.s, c.v.Log.LogID, c.asHolder(c.holder, 0))
	expire(t, c.s, schema.PrefixWriters+c.v.Log.LogID)
	return c
}

func (c *servedOnH1) asHolder(holder string, seen uint64) func(*OpenLogRequest) {
	return func(r *OpenLogRequest) {
		onHost("h1", c.entry, false)(r)
		r.Holder, r.TenureEpoch, r.Takeover = holder, seen, true
	}
}

func (c *servedOnH1) open(edit func(*OpenLogRequest)) error {
	return openOn(c.t.Context(), c.s, c.v, edit)
}

func (c *servedOnH1) openForASnapshot() error {
	return c.open(func(r *OpenLogRequest) { r.Volume, r.Name = true, view.CommandName })
}

func (c *servedOnH1) must(errs ...error) {
	c.t.Helper()
	if err := errors.Join(errs...); err != nil {
		c.t.Fatal(err)
	}
}

func (c *servedOnH1) hasTenure(want hostlist.Tenure) error {
	h, err := c.s.VolumeHosts(c.t.Context(), c.v.VolumeID, "", nil)
	if err != nil {
		return err
	}
	return equal("the tenure", h.Tenure, want)
}

// report has the daemons of the log register again, with their replicas in an epoch.
func (c *servedOnH1) report(epoch uint64, connected bool) {
	c.t.Helper()
	for _, r := range c.v.Log.Replicas {
		d, _ := c.s.View().Daemon(r.DaemonID)
		daemon(c.t, c.s, func(q *RegisterRequest) {
			q.DaemonID, q.PoolID, q.Incarnation, q.Labels, q.Capacity = d.DaemonID, d.PoolID, d.Incarnation+1, d.Labels, d.CapacityBytes
			q.Replicas = []ReplicaSummary{{ReplicaID: r.ReplicaID, LogID: c.v.Log.LogID, Bytes: c.v.Log.ReplicaBytes, Epoch: epoch, Connected: connected}}
		})
	}
	c.must(c.s.view.WaitRevision(c.t.Context(), etcdRevision(c.t, c.s)))
}

func (c *servedOnH1) restore() {
	c.t.Helper()
	setBack(c.t, "other", c.s)
	c.must(hasHosts(c.t, c.s, c.v, ""))
	await.Until(c.t, "the view has the new generation", func() bool {
		c.s.view.core.RLock()
		defer c.s.view.core.RUnlock()
		return c.s.view.t.Generation == 1
	})
	c.must(c.s.WaitReady(c.t.Context()))
}

func TestOpenNeedsTheTenureThatItHasSeen(t *testing.T) {
	t.Parallel()
	c, other := serveOnH1(t), uuid.NewString()
	c.must(c.openForASnapshot(), c.hasTenure(hostlist.Tenure{Holder: c.holder, Epoch: 1}))
	c.must(c.open(c.asHolder(c.holder, 0))) // the answer to its first open was lost
	c.must(answered(c.open(c.asHolder(other, 1)), ErrOtherHost), c.open(c.asHolder(other, 3)), c.hasTenure(hostlist.Tenure{Holder: other, Epoch: 4}))
	rollback := open(t, c.s, c.v.Log.LogID, func(r *OpenLogRequest) { r.Volume, r.Rewrites, r.Takeover = true, true, true })
	c.must(c.hasTenure(hostlist.Tenure{Holder: rollback.WriterID, Epoch: 5}), answered(c.open(c.asHolder(other, 4)), ErrOtherHost))
}

// The replicas know of the opens that a restored record lacks.
func TestTenureAfterARestore(t *testing.T) {
	t.Parallel()
	c := serveOnH1(t)
	c.restore()
	c.entry = listHost(t, c.s, c.v, HostEnter, "h1")
	c.must(c.hasTenure(hostlist.Tenure{}), answered(c.open(c.asHolder(c.holder, 1)), ErrSetBehind), answered(c.openForASnapshot(), ErrLogInUse))
	c.report(1, false)
	c.must(c.hasTenure(hostlist.Tenure{Holder: c.holder, Epoch: 1}))
	c.report(4, true)
	c.must(answered(c.openForASnapshot(), ErrLogInUse))
	c.report(4, false)
	lost := hostlist.Tenure{Epoch: 4, Restored: true}
	c.must(c.hasTenure(lost), c.openForASnapshot(), c.hasTenure(lost), answered(c.open(c.asHolder(c.holder, 1)), ErrOtherHost))
}

func TestOnlyATakeoverFencesAConnectedGateway(t *testing.T) {
	t.Parallel()
	c := serveOnH1(t)
	repairable := func() bool {
		c.s.view.core.RLock()
		defer c.s.view.core.RUnlock()
		return c.s.view.t.Recoverable(c.s.view.t.Logs[c.v.Log.LogID], 0)
	}
	c.report(1, false)
	c.must(equal("a repair without a connection", repairable(), true))
	c.report(1, true)
	_, entered := c.s.ListHost(t.Context(), c.v.Name, hostReq(HostEnter, "h2"))
	c.must(equal("a repair", repairable(), false), answered(entered, ErrOtherHost), answered(c.openForASnapshot(), ErrLogInUse),
		answered(c.open(func(r *OpenLogRequest) { r.Recovering = true }), ErrLogInUse), answered(c.open(onHost("h1", c.entry, false)), ErrLogInUse))
	c.must(c.open(func(r *OpenLogRequest) { onHost("h1", c.entry, false)(r); r.TakeoverFrom = c.gateway.WriterID }))
	expire(t, c.s, schema.PrefixWriters+c.v.Log.LogID)
	c.report(2, true)
	c.must(c.open(onHost("h2", listHost(t, c.s, c.v, HostTakeover, "h2"), false)))
}
