package publications

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// MaxFormerNames bounds the names whose former clients are remembered. The oldest name makes room.
const MaxFormerNames = 4096

// LeaveName adds the writes for a volume that gives up its name. They are guarded by the caller's
// comparison of the volume, whose record is rewritten with each change of an unpublished roster.
func (s *Service) LeaveName(ctx context.Context, tx *txn.Txn, v *records.Volume) error {
	key := schema.PrefixFormerClients + v.Rec.Name
	hosts := txn.At[schema.HostsRecord](schema.PrefixHosts + v.ID)
	row := txn.At[schema.FormerClientsRecord](key)
	if _, err := s.DB.Load(ctx, hosts, row); err != nil {
		return err
	}
	if hosts.Rec.Roster.Len() == 0 {
		return nil
	}
	tx.Put(key, schema.FormerClientsRecord{
		Header: schema.NewHeader(), Roster: hosts.Rec.Roster.Inherit(row.Rec.Roster),
	})
	if row.Exists() {
		return nil
	}
	oldest, err := s.Etcd.Get(ctx, schema.PrefixFormerClients,
		append(clientv3.WithFirstCreate(), clientv3.WithKeysOnly())...)
	if err == nil && oldest.Count >= MaxFormerNames {
		tx.Delete(string(oldest.Kvs[0].Key))
	}
	return err
}

// inheritClients has an unpublished volume refuse the clients of the volumes that had its name.
func (s *Service) inheritClients(ctx context.Context, h *records.Hosts, c *publicationChange) error {
	if h.Record.Publication != nil {
		return nil
	}
	former, err := txn.Get[schema.FormerClientsRecord](ctx, s.DB, schema.PrefixFormerClients+h.Rec.Name)
	if err != nil || !former.Exists() {
		return err
	}
	c.roster = c.roster.Inherit(former.Rec.Roster)
	c.tx.Delete(former.Key)
	return nil
}
