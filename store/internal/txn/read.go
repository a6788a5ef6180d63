package txn

import (
	"context"
	"errors"
	"slices"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// Point says at which revision, and from which etcd, something was read.
type Point struct {
	EtcdID   uint64
	Revision int64
	Cluster  etcd.Entry // the cluster's record, with the generation
}

// Slot receives one key of a read.
type Slot interface {
	key() string
	fill(etcd.Entry) error
}

// Row is a key and its record. Rec is the zero value if the key does not exist.
type Row[T schema.Record] struct {
	etcd.Entry
	Rec T
}

// At returns the slot for a key whose record is decoded.
func At[T schema.Record](key string) *Row[T] { return &Row[T]{Entry: etcd.Entry{Key: key}} }

func (r *Row[T]) key() string { return r.Key }

func (r *Row[T]) fill(e etcd.Entry) (err error) {
	r.Entry = e
	r.Rec, err = DecodeIf[T](e)
	return err
}

// RawRow is a key whose value is not decoded.
type RawRow struct{ etcd.Entry }

// Raw returns the slot for such a key.
func Raw(key string) *RawRow { return &RawRow{etcd.Entry{Key: key}} }

func (r *RawRow) key() string { return r.Key }

func (r *RawRow) fill(e etcd.Entry) error {
	r.Entry = e
	return nil
}

// Get reads one record. The row is never nil.
func Get[T schema.Record](ctx context.Context, db *DB, key string) (*Row[T], error) {
	row := At[T](key)
	_, err := db.Load(ctx, row)
	return row, err
}

// Load fills the slots at one revision.
func (db *DB) Load(ctx context.Context, slots ...Slot) (Point, error) {
	keys := make([]string, len(slots))
	for i, s := range slots {
		keys[i] = s.key()
	}
	entries, at, err := db.read(ctx, keys)
	for i := 0; err == nil && i < len(slots); i++ {
		err = slots[i].fill(entries[i])
	}
	return at, err
}

// Read returns a list of keys at one revision, and that revision.
func (db *DB) Read(ctx context.Context, keys ...string) ([]etcd.Entry, int64, error) {
	entries, at, err := db.read(ctx, keys)
	return entries, at.Revision, err
}

func (db *DB) read(ctx context.Context, keys []string) ([]etcd.Entry, Point, error) {
	ctx, cancel := db.Deadline(ctx)
	defer cancel()
	entries, at, err := db.readOnce(ctx, keys)
	if errors.Is(err, ErrRolledBack) {
		return db.readOnce(ctx, keys)
	}
	return entries, at, err
}

func (db *DB) readOnce(ctx context.Context, keys []string) ([]etcd.Entry, Point, error) {
	check := db.observers.Expect()
	entries, h, err := db.etcd.GetAll(ctx, append(slices.Clip(keys), schema.KeyCluster))
	if err != nil {
		return nil, Point{}, err
	}
	at := Point{EtcdID: h.ClusterId, Revision: h.Revision, Cluster: entries[len(keys)]}
	if err := check(ctx, h, at.Cluster); err != nil {
		return nil, Point{}, err
	}
	if batch := db.batchIn(ctx); batch != nil {
		batch.overlay(entries)
		at.Cluster = entries[len(keys)]
	}
	return entries[:len(keys)], at, nil
}

// Decode returns the record of a key that exists.
func Decode[T schema.Record](e etcd.Entry) (T, error) { return schema.Decode[T](e.Key, e.Value) }

// DecodeIf returns the record of a key, or the zero value if the key does not exist.
func DecodeIf[T schema.Record](e etcd.Entry) (rec T, err error) {
	if !e.Exists() {
		return rec, nil
	}
	return Decode[T](e)
}
