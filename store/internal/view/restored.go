package view

import (
	"github.com/gravenio/graven/internal/epochs"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// PredatesRestore reports whether a record of this revision has come from a backup.
func (v *View) PredatesRestore(rev int64) bool {
	v.RLock()
	defer v.RUnlock()
	return rev < v.Tables.RestoredAt
}

// GenerationShift gives each cluster generation 2^40 epochs, and leaves room for 2^13 generations.
const GenerationShift = epochs.GenerationShift

// Reconciliation says how far a volume's records can be trusted.
type Reconciliation struct {
	schema.ReconciledRecord      // zero unless it is of this cluster generation
	Due                     bool // the records are from a backup, and have not been compared with the store
	Entry                   etcd.Entry
}

// ReconciliationOf returns the state of a volume whose record is older than the last restore.
func ReconciliationOf(v *schema.VolumeRecord, rec *schema.ReconciledRecord, generation uint64) Reconciliation {
	switch {
	case !v.DeletingSince.IsZero():
		return Reconciliation{}
	case rec == nil || rec.Generation < generation:
		return Reconciliation{Due: true}
	}
	return Reconciliation{ReconciledRecord: *rec, Due: rec.MovedFrom != ""}
}

// Reconciliation returns how far a volume's records can be trusted.
func (t *Tables) Reconciliation(v *VolumeRow) Reconciliation {
	if v.Rec == nil || v.Created >= t.RestoredAt {
		return Reconciliation{}
	}
	return ReconciliationOf(v.Rec, v.Reconciled, t.Generation)
}

// Settle ends a difference, because a user has set the value. It writes nothing if forget removes nothing.
func (r *Reconciliation) Settle(tx *txn.Txn, forget func(*schema.ReconciledRecord)) {
	next := r.ReconciledRecord
	if forget(&next); next == r.ReconciledRecord {
		return
	}
	tx.If(r.Entry.Unchanged())
	tx.Put(r.Entry.Key, next)
}
