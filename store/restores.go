package store

import (
	"context"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/restores"
	"github.com/gravenio/graven/store/internal/rollback"
	"github.com/gravenio/graven/store/internal/schema"
)

// SealReport is the replica set that the newest seal of a replica names.
type SealReport = schema.SealReport

// Hold says that a volume's checkpoint keeps a snapshot for a clone.
type Hold = restores.Hold

// Difference is a fact in which a volume's object store contradicts the volume's records.
type Difference = records.Difference

// StoredVolume is what a client has found about a volume in the volume's object store.
type StoredVolume = restores.StoredVolume

// ReconcileVolume compares a volume's records with what a client has found in its object store. It
// registers the clones that etcd does not know. The first successful call after a restore of etcd
// also records the other differences; see [Volume.Differences].
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrConflict (retry); ErrUnavailable.
func (s *Store) ReconcileVolume(ctx context.Context, idOrName string, found StoredVolume) error {
	return s.restores.ReconcileVolume(ctx, idOrName, found)
}

// EtcdMark is a revision watermark: a revision that etcd had reached in a cluster generation.
type EtcdMark = rollback.EtcdMark

// MaxLife is the last cluster generation that has epochs of its own.
const MaxLife = rollback.MaxLife

// UnknownWriter is a writer that is connected to replicas, and that etcd has no record of.
type UnknownWriter = restores.UnknownWriter

// UnknownWriters returns the unknown writers of the logs that etcd knows, sorted by log ID.
func (v *View) UnknownWriters() (all []UnknownWriter) {
	return v.restores.UnknownWriters()
}
