package records

import (
	"cmp"
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// ReadLive reads the live record of this incarnation from etcd, or returns why there is none.
func (s *Reader) ReadLive(ctx context.Context, id string, incarnation uint64) (*view.LiveRow, error) {
	daemon := txn.At[schema.DaemonRecord](schema.PrefixDaemons + id)
	live := txn.At[schema.LiveRecord](schema.PrefixLive + id)
	gone := txn.Raw(schema.PrefixGone + id)
	if _, err := s.DB.Load(ctx, daemon, live, gone); err != nil {
		return nil, err
	}
	if !daemon.Exists() {
		if gone.Exists() {
			return nil, &refuse.DaemonError{DaemonID: id, Detail: "stop the daemon", Err: refuse.ErrGone}
		}
		return nil, &refuse.DaemonError{
			DaemonID: id, Detail: "it is not registered; register", Err: refuse.ErrLeaseExpired,
		}
	}
	rec := daemon.Rec
	if err := view.CheckDaemonCaller(ctx, &rec, id); err != nil {
		return nil, err
	}
	switch {
	case incarnation < rec.Incarnation:
		return nil, &refuse.DaemonError{
			DaemonID: id, Err: refuse.ErrStaleIncarnation,
			Detail: fmt.Sprintf("incarnation %d has registered since incarnation %d", rec.Incarnation, incarnation),
		}
	case incarnation > rec.Incarnation, !live.Exists():
		return nil, &refuse.DaemonError{DaemonID: id, Detail: "register again", Err: refuse.ErrLeaseExpired}
	}
	if s.IsFromEarlierGeneration(&live.Rec) {
		return nil, &refuse.DaemonError{
			DaemonID: id, Err: refuse.ErrLeaseExpired,
			Detail: "etcd was restored from a backup since the daemon registered; register again with the pool's inventory",
		}
	}
	if live.Rec.Outdated {
		return nil, &refuse.DaemonError{
			DaemonID: id, Detail: "a quarantined replica in its pool belongs to a log again; register again",
			Err: refuse.ErrLeaseExpired,
		}
	}
	return NewLiveRow(&live.Rec, live.Entry, time.Now()), nil
}

// IsFromEarlierGeneration says whether the daemon registered before etcd was rolled back. Then its
// record lacks what the pool has received since.
func (s *Reader) IsFromEarlierGeneration(live *schema.LiveRecord) bool {
	id := s.Rollback.Known()
	return id != nil && live.Generation < id.Generation
}

// NewLiveRow indexes a live record.
func NewLiveRow(rec *schema.LiveRecord, e etcd.Entry, now time.Time) *view.LiveRow {
	l := &view.LiveRow{
		Rec: rec, Mod: e.ModRevision, Lease: e.Lease, At: now,
		Summaries: make(map[string]*schema.ReplicaSummary, len(rec.Replicas)),
	}
	for i := range rec.Replicas {
		l.Summaries[rec.Replicas[i].ReplicaID] = &rec.Replicas[i]
	}
	return l
}

// ReadBlockSize reads a volume's logical block size.
func (s *Reader) ReadBlockSize(ctx context.Context, volumeID string) (int, error) {
	size, err := txn.Get[schema.BlockSizeRecord](ctx, s.DB, schema.PrefixBlockSizes+volumeID)
	if err != nil {
		return 0, err
	}
	return cmp.Or(size.Rec.Bytes, refuse.VolumeBlock), nil
}

// Volume holds a volume's record, as read from etcd.
type Volume struct {
	ID    string
	Entry etcd.Entry
	Rec   schema.VolumeRecord
}

// ReadVolume reads a volume by ID or name.
func (s *Reader) ReadVolume(ctx context.Context, idOrName string) (*Volume, error) {
	id := idOrName
	if !refuse.IsUUID(id) {
		if err := refuse.CheckID("volume", id); err != nil {
			return nil, err
		}
		named, err := txn.Get[schema.VolumeNameRecord](ctx, s.DB, schema.PrefixVolumeNames+id)
		if err != nil {
			return nil, err
		}
		if !named.Exists() {
			return nil, fmt.Errorf("volume %s: %w", idOrName, refuse.ErrNotFound)
		}
		id = named.Rec.VolumeID
	}
	row, err := txn.Get[schema.VolumeRecord](ctx, s.DB, schema.PrefixVolumes+id)
	if err != nil {
		return nil, err
	}
	if !row.Exists() {
		return nil, fmt.Errorf("volume %s: %w", refuse.Clip(idOrName), refuse.ErrNotFound)
	}
	return &Volume{ID: id, Entry: row.Entry, Rec: row.Rec}, nil
}

// Records returns the writes that delete all records of a volume.
func (v *Volume) Records() []clientv3.Op {
	return []clientv3.Op{
		clientv3.OpDelete(v.Entry.Key), clientv3.OpDelete(schema.PrefixVolumeNames + v.Rec.Name),
		clientv3.OpDelete(schema.PrefixVolumeReports + v.ID),
		clientv3.OpDelete(schema.PrefixSnapshots + v.ID),
		clientv3.OpDelete(schema.SnapshotTaskKey(v.ID, ""), clientv3.WithPrefix()),
		clientv3.OpDelete(schema.CloneKey(v.ID, ""), clientv3.WithPrefix()),
		clientv3.OpDelete(schema.PrefixHosts + v.ID),
		clientv3.OpDelete(schema.GatewayKey(v.ID, ""), clientv3.WithPrefix()),
		clientv3.OpDelete(schema.PrefixSnapshotChanges + v.ID),
		clientv3.OpDelete(schema.PrefixBlockSizes + v.ID), clientv3.OpDelete(schema.PrefixReconciled + v.ID),
		clientv3.OpDelete(schema.PrefixLimits + v.ID), clientv3.OpDelete(schema.PrefixProtection + v.ID),
	}
}

// Unchanged returns the comparisons that guard a transaction which depends on the volume, if there
// is one.
func (v *Volume) Unchanged() []clientv3.Cmp {
	if v == nil {
		return nil
	}
	return []clientv3.Cmp{v.Entry.Unchanged()}
}

// LogError is the refusal of a command for plain logs.
func (v *Volume) LogError(l *Log) error {
	return &refuse.VolumeLogError{Log: l.Rec.Name, Volume: v.Rec.Name}
}

// CheckPrimary returns ErrOtherHost for a standby. The caller compares the volume's record.
func (v *Volume) CheckPrimary() error {
	if v == nil || !v.Rec.Standby {
		return nil
	}
	return refuse.As(refuse.ErrOtherHost, "volume %s is a standby, which only its backups change: "+
		"run `graven volume promote %[1]s`, or clone one of its snapshots", v.Rec.Name)
}

// RaiseETag rewrites the volume's record, if there is a volume. Its revision is the volume's ETag, which must also
// change with the settings that other keys store.
func (v *Volume) RaiseETag(tx *txn.Txn) {
	if v != nil {
		tx.If(v.Entry.Unchanged())
		tx.Touch(v.Entry)
	}
}
