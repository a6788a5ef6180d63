package store

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// etcd's revision only grows, and a linearizable read never returns a lower revision than a read
// that ended before it began. An etcd that returns a lower revision was rolled back: its data was
// replaced with an older copy. Its ID may be the same. The view's watch can't detect the rollback,
// because the watch would wait for a future revision and miss all changes below that revision.
//
// A server that has just started knows no earlier revision. It learns of a rollback from the
// revision watermarks of daemons; see EtcdMark.

// priorState is what the server knew before a request to etcd.
type priorState struct {
	ident    *identity // nil if not known yet
	revision int64
}

// priorState must be called before each linearizable request, and the answer be passed to
// checkRevision.
func (s *Store) priorState() priorState {
	p := priorState{ident: s.knownIdentity()}
	if p.ident != nil {
		p.revision = p.ident.highestRevision.Load()
	}
	return p
}

// expect returns the check for the answer to a request that is about to be sent.
func (s *Store) expect() txn.Check {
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
func (s *Store) checkRevision(ctx context.Context, before priorState, h *pb.ResponseHeader) error {
	id := before.ident
	if id == nil {
		return nil
	}
	if h.ClusterId == id.etcdID && h.Revision >= before.revision {
		id.noteRevision(h.Revision)
		return nil
	}
	s.log.Error("etcd was rolled back or replaced; starting a new cluster generation",
		"etcd", etcdName(h.ClusterId), "revision", h.Revision, "etcd_before", etcdName(id.etcdID), "revision_before", before.revision)
	if _, err := s.reloadIdentity(ctx, newGeneration{least: id.generation + 1}); err != nil {
		return err
	}
	return txn.ErrRolledBack
}

// checkClusterRecord is called after checkRevision if the answer contains the cluster's record. It
// follows another server into a new cluster generation, or starts one if this etcd does not have
// the present one.
func (s *Store) checkClusterRecord(ctx context.Context, before priorState, record etcd.Entry) error {
	id := before.ident
	if id == nil || !record.Exists() || record.ModRevision == id.mod {
		return nil
	}
	rec, err := txn.Decode[schema.ClusterRecord](record)
	if err != nil {
		return err
	}
	due := newGeneration{least: rec.Generation}
	if rec.Generation < id.generation || record.ModRevision < id.mod {
		due.least = id.generation + 1
	}
	_, err = s.reloadIdentity(ctx, due)
	return err
}

// noteRevision records that etcd has reached this revision.
func (i *identity) noteRevision(rev int64) {
	for {
		old := i.highestRevision.Load()
		if rev <= old || i.highestRevision.CompareAndSwap(old, rev) {
			return
		}
	}
}
