package store

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// maxFormerNames bounds the names whose former clients are remembered. The oldest name makes room.
const maxFormerNames = 4096

// leaveName adds the writes for a volume that gives up its name. They are guarded by the caller's
// comparison of the volume, whose record is rewritten with each change of an unpublished roster.
func (s *Store) leaveName(ctx context.Context, tx *txn.Txn, v *volumeEntries) error {
	key := schema.PrefixFormerClients + v.rec.Name
	hosts := txn.At[schema.HostsRecord](schema.PrefixHosts + v.id)
	row := txn.At[schema.FormerClientsRecord](key)
	if _, err := s.db.Load(ctx, hosts, row); err != nil {
		return err
	}
	if hosts.Rec.Roster.Len() == 0 {
		return nil
	}
	tx.Put(key, schema.FormerClientsRecord{Header: schema.NewHeader(), Roster: hosts.Rec.Roster.Inherit(row.Rec.Roster)})
	if row.Exists() {
		return nil
	}
	oldest, err := s.etcd.Get(ctx, schema.PrefixFormerClients, append(clientv3.WithFirstCreate(), clientv3.WithKeysOnly())...)
	if err == nil && oldest.Count >= maxFormerNames {
		tx.Delete(string(oldest.Kvs[0].Key))
	}
	return err
}

// inheritClients has an unpublished volume refuse the clients of the volumes that had its name.
func (s *Store) inheritClients(ctx context.Context, h *hostEntries, c *publicationChange) error {
	if h.record.Publication != nil {
		return nil
	}
	former, err := txn.Get[schema.FormerClientsRecord](ctx, s.db, schema.PrefixFormerClients+h.rec.Name)
	if err != nil || !former.Exists() {
		return err
	}
	c.roster = c.roster.Inherit(former.Rec.Roster)
	c.tx.Delete(former.Key)
	return nil
}
