package records

import (
	"context"
	"errors"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// CheckNoClones returns an error if the volume has clones, and otherwise adds the comparison that no
// clone is created concurrently. l is the volume's log.
func (s *Reader) CheckNoClones(ctx context.Context, tx *txn.Txn, v *Volume, l *Log) error {
	if err := s.View.WaitRevision(ctx, l.AsOf.Revision); err != nil { // otherwise the view may show deleted clones
		return err
	}
	clones, seen := s.View.Clones(v.ID)
	// the snapshot was never held for them
	clones = slices.DeleteFunc(clones, func(c view.Clone) bool { return !c.Held && c.Error != "" })
	if len(clones) > 0 {
		return fmt.Errorf("volume %s has %s, such as %s, and clones need its objects: "+
			"delete it with with_snapshots=true, or retire it; both keep the clones: %w",
			v.Rec.Name, words.Count(uint64(len(clones)), "clone"), clones[0].Name, refuse.ErrConflict)
	}
	tx.If(NoNewerClone(v.ID, seen))
	return nil
}

// NoNewerClone compares that no clone of a volume has changed since a revision.
func NoNewerClone(volumeID string, seen int64) clientv3.Cmp {
	return txn.NothingNewer(schema.CloneKey(volumeID, ""), seen)
}

// CheckFlattenable returns an error if the volume has clones, whose tables name the objects of its
// origins. Otherwise it adds the comparison that no clone is created concurrently.
func (s *Reader) CheckFlattenable(ctx context.Context, tx *txn.Txn, v *Volume, l *Log) error {
	err := s.CheckNoClones(ctx, tx, v, l)
	if errors.Is(err, refuse.ErrConflict) {
		err = fmt.Errorf("volume %s can't be flattened, because it has clones, "+
			"which read the objects of its origins: flatten or delete them first: %w", v.Rec.Name, refuse.ErrConflict)
	}
	return err
}

// CheckMovable returns an error if the volume shares objects with an origin or a clone. Otherwise it
// adds the comparison that no clone is created concurrently.
func (s *Reader) CheckMovable(ctx context.Context, tx *txn.Txn, v *Volume, l *Log) error {
	if v.Rec.Origin != nil {
		return fmt.Errorf("volume %s can't be moved, because it was cloned, "+
			"and reads objects of volume %s where they are: flatten it first: %w",
			v.Rec.Name, v.Rec.Origin.Volume, refuse.ErrConflict)
	}
	err := s.CheckNoClones(ctx, tx, v, l)
	if errors.Is(err, refuse.ErrConflict) {
		err = fmt.Errorf("volume %s can't be moved, because it has clones, which read its objects where they are: "+
			"flatten or delete them first: %w", v.Rec.Name, refuse.ErrConflict)
	}
	return err
}

// ReadRetired reads the retired record of a deleted volume; nil if there is no such record.
func (s *Reader) ReadRetired(ctx context.Context, id string) (*schema.RetiredRecord, etcd.Entry, error) {
	retired, err := txn.Get[schema.RetiredRecord](ctx, s.DB, schema.PrefixRetired+id)
	if err != nil || !retired.Exists() {
		return nil, etcd.Entry{}, err
	}
	return &retired.Rec, retired.Entry, nil
}
