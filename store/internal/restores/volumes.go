package restores

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// StoredVolume is what a client has found about a volume in the volume's object store.
type StoredVolume struct {
	// Moved says that the volume's log names another store than its record. The other fields are ignored then.
	Moved bool
	// Name is "" if the store has no description. Then the next four fields are ignored.
	Name      string
	BlockSize int
	records.Ownership
	IsClone bool
	// Deleted says that only its clones need the volume's objects.
	Deleted bool
	// Copies is the number of copies in the description; 0 for two.
	Copies int
	// Holds has the clones for which the volume keeps snapshots.
	Holds []Hold
	// Checkpoint names the newest checkpoint of a volume that can't be opened; otherwise it is "".
	Checkpoint string
}

func (f *StoredVolume) check() error {
	errs := []error{copies.CheckCopyCount("copies", f.Copies)}
	if f.Name != "" {
		errs = append(errs, refuse.CheckLogName(f.Name), records.CheckOwnershipIfSet(f.Ownership))
	}
	if len(f.Checkpoint) > view.MaxCheckpoint {
		return refuse.Invalid("checkpoint", "must have at most %d bytes, not %d", view.MaxCheckpoint, len(f.Checkpoint))
	}
	for _, h := range f.Holds {
		errs = append(errs, refuse.CheckUUID("holds.clone_id", h.CloneID), refuse.CheckUUID("holds.snapshot_id",
			h.SnapshotID), refuse.CheckSnapshotName("holds.snapshot", h.Snapshot))
	}
	return cmp.Or(errs...)
}

// CheckReconciled must pass before a volume's objects are removed from their store.
func (s *Service) CheckReconciled(ctx context.Context, v *records.Volume) error {
	r, err := s.CheckName(ctx, v)
	if err == nil && r.Due {
		return refuse.As(refuse.ErrConflict, "etcd was restored, so volume %s may have clones, "+
			"snapshots or a name that the cluster does not know: run `graven volume reconcile %[1]s` first", v.Rec.Name)
	}
	return err
}

// ReconcileVolume compares a volume's records with what a client has found in its object store.
func (s *Service) ReconcileVolume(ctx context.Context, idOrName string, found StoredVolume) error {
	if err := found.check(); err != nil {
		return err
	}
	return s.DB.Run(ctx, "reconcile volume "+refuse.Clip(idOrName), func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		report := txn.At[schema.VolumeReportRecord](schema.PrefixVolumeReports + v.ID)
		l, err := s.ReadLog(ctx, v.Rec.LogID, report)
		if err != nil {
			return err
		}
		if err := s.MayWrite(ctx, l, true); err != nil {
			return err
		}
		if !found.Moved {
			if err := s.registerHolds(ctx, v, l, found.Holds); err != nil {
				return err
			}
		}
		return s.tryReconcile(ctx, tx, v, l, report, &found)
	})
}

// tryReconcile records the differences.
func (s *Service) tryReconcile(
	ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, report *txn.Row[schema.VolumeReportRecord],
	found *StoredVolume,
) error {
	r, err := s.ReadReconciliation(ctx, v)
	if err != nil || !r.Due {
		return err
	}
	id, err := s.Rollback.IdentityIn(ctx, l.AsOf)
	if err != nil {
		return err
	}
	blockSize, err := s.ReadBlockSize(ctx, v.ID)
	if err != nil {
		return err
	}
	rec := found.compare(&v.Rec, &l.Rec, blockSize)
	rec.Generation = id.Generation
	if err := s.copies.RestoreCopyCount(ctx, tx, v, found.Copies); err != nil {
		return err
	}
	tx.If(v.Entry.Unchanged(), r.Entry.Unchanged())
	tx.Put(r.Entry.Key, rec)
	if found.Checkpoint != "" && !found.Moved && l.WriterRec == nil {
		report.Rec.Header, report.Rec.Checkpoint, report.Rec.LastSegment = schema.NewHeader(), found.Checkpoint, ""
		tx.If(l.Entry.Unchanged())
		tx.Put(report.Key, report.Rec)
	}
	return tx.Commit(ctx)
}

func (f *StoredVolume) compare(v *schema.VolumeRecord, l *schema.LogRecord, blockSize int) schema.ReconciledRecord {
	rec := schema.ReconciledRecord{Header: schema.NewHeader()}
	if f.Moved {
		rec.MovedFrom = v.Stores[0].StoreID
	}
	if f.Name == "" || f.Moved {
		return rec
	}
	if f.Name != v.Name {
		rec.Name = f.Name
	}
	if rec.Deleted = f.Deleted; f.Deleted {
		return rec
	}
	if f.BlockSize != blockSize {
		rec.BlockSize = f.BlockSize
	}
	if f.Owner != l.Owner || !slices.Equal(f.Groups, l.Groups) {
		rec.Owners = records.DescribeOwnership(&schema.LogRecord{Owner: f.Owner, Groups: f.Groups})
	}
	rec.Flattened = v.Origin != nil && !f.IsClone
	return rec
}

// Tenure returns the tenure of a volume's log. After a restore, it fails with ErrSetBehind until
// enough daemons have reported their replicas.
func (v *View) Tenure(l *records.Log, generation uint64) (hostlist.Tenure, error) {
	rec, first := &l.Rec, generation<<view.GenerationShift
	if rec.Epoch >= first || rec.Epoch == 0 && rec.Generation >= generation {
		return rec.Tenure, nil
	}
	v.RLock()
	defer v.RUnlock()
	p := v.t.Promises(rec, generation)
	if len(p.Silent) >= rec.AckQuorum {
		return hostlist.Tenure{}, refuse.As(refuse.ErrSetBehind,
			"etcd was restored, and the daemons %s have not reported their replicas of log %s since: "+
				"start them, or if they are lost, run `graven volume recover`", strings.Join(p.Silent, ", "), rec.Name)
	}
	if newer, err := v.t.NewerSet(l.ID, rec, generation); newer != nil || err != nil {
		return hostlist.Tenure{}, fmt.Errorf("log %s: %w", rec.Name, refuse.ErrSetBehind)
	}
	return rec.Tenure.AfterRestore(rec.Epoch, p.Epoch), nil
}
