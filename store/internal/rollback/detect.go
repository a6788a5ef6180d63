package rollback

import (
	"context"
	"log/slog"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Detector knows the cluster's identity, and starts a new cluster generation when etcd was rolled back.
type Detector struct {
	etcd   *etcd.Client
	client *clientv3.Client
	db     *txn.DB
	view   *view.View
	log    *slog.Logger

	Mu       sync.RWMutex // lock it before the view's lock, never while holding that
	Identity *Identity
}

// New returns a detector that knows no identity yet. db is one without observers.
func New(c *etcd.Client, client *clientv3.Client, db *txn.DB, v *view.View, log *slog.Logger) *Detector {
	return &Detector{etcd: c, client: client, db: db, view: v, log: log}
}

// etcd's revision only grows, and a linearizable read never returns a lower revision than a read
// that ended before it began. An etcd that returns a lower revision was rolled back: its data was
// replaced with an older copy. Its ID may be the same. The view's watch can't detect the rollback,
// because the watch would wait for a future revision and miss all changes below that revision.
//
// A server that has just started knows no earlier revision. It learns of a rollback from the
// revision watermarks of daemons; see EtcdMark.

// priorState is what the server knew before a request to etcd.
type priorState struct {
	ident    *Identity // nil if not known yet
	revision int64
}

// priorState must be called before each linearizable request, and the answer be passed to
// checkRevision.
func (s *Detector) priorState() priorState {
	p := priorState{ident: s.Known()}
	if p.ident != nil {
		p.revision = p.ident.HighestRevision.Load()
	}
	return p
}

// Expect returns the check for the answer to a request that is about to be sent.
func (s *Detector) Expect() txn.Check {
	before := s.priorState()
	return func(ctx context.Context, h *pb.ResponseHeader, cluster etcd.Entry) error {
		if err := s.checkRevision(ctx, before, h); err != nil {
			return err
		}
		return s.checkClusterRecord(ctx, before, cluster)
	}
}

// checkRevision compares an answer's header with the state before the request. If etcd was rolled
// back or replaced, it starts a new cluster generation and returns txn.ErrRolledBack, or another error
// if that failed.
func (s *Detector) checkRevision(ctx context.Context, before priorState, h *pb.ResponseHeader) error {
	id := before.ident
	if id == nil {
		return nil
	}
	if h.ClusterId == id.EtcdID && h.Revision >= before.revision {
		id.NoteRevision(h.Revision)
		return nil
	}
	s.log.Error("etcd was rolled back or replaced; starting a new cluster generation",
		"etcd", EtcdName(h.ClusterId), "revision", h.Revision, "etcd_before", EtcdName(id.EtcdID), "revision_before",
		before.revision)
	if _, err := s.ReloadIdentity(ctx, NewGeneration{Least: id.Generation + 1}); err != nil {
		return err
	}
	return txn.ErrRolledBack
}

// checkClusterRecord is called after checkRevision if the answer contains the cluster's record. It
// follows another server into a new cluster generation, or starts one if this etcd does not have
// the present one.
func (s *Detector) checkClusterRecord(ctx context.Context, before priorState, record etcd.Entry) error {
	id := before.ident
	if id == nil || !record.Exists() || record.ModRevision == id.Mod {
		return nil
	}
	rec, err := txn.Decode[schema.ClusterRecord](record)
	if err != nil {
		return err
	}
	due := NewGeneration{Least: rec.Generation}
	if rec.Generation < id.Generation || record.ModRevision < id.Mod {
		due.Least = id.Generation + 1
	}
	_, err = s.ReloadIdentity(ctx, due)
	return err
}

// NoteRevision records that etcd has reached this revision.
func (i *Identity) NoteRevision(rev int64) {
	for {
		old := i.HighestRevision.Load()
		if rev <= old || i.HighestRevision.CompareAndSwap(old, rev) {
			return
		}
	}
}
