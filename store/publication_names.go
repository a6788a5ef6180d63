package store

import (
	"cmp"
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
)

// maxFormerNames bounds the names whose former clients are remembered. The oldest name makes room.
const maxFormerNames = 4096

// leaveName returns the writes for a volume that gives up its name. They are guarded by the caller's
// comparison of the volume, whose record is rewritten with each change of an unpublished roster.
func (s *Store) leaveName(ctx context.Context, v *volumeEntries) ([]clientv3.Op, error) {
	key := schema.PrefixFormerClients + v.rec.Name
	es, _, err := s.read(ctx, schema.PrefixHosts+v.id, key)
	if err != nil {
		return nil, err
	}
	hosts, hostsErr := decodeIf[schema.HostsRecord](es[0])
	former, err := decodeIf[schema.FormerClientsRecord](es[1])
	if err = cmp.Or(hostsErr, err); err != nil || hosts.Roster.Len() == 0 {
		return nil, err
	}
	ops := []clientv3.Op{put(key, schema.FormerClientsRecord{Header: schema.NewHeader(), Roster: hosts.Roster.Inherit(former.Roster)})}
	if es[1].Exists() {
		return ops, nil
	}
	oldest, err := s.etcd.Get(ctx, schema.PrefixFormerClients, append(clientv3.WithFirstCreate(), clientv3.WithKeysOnly())...)
	if err == nil && oldest.Count >= maxFormerNames {
		ops = append(ops, clientv3.OpDelete(string(oldest.Kvs[0].Key)))
	}
	return ops, err
}

// inheritClients has an unpublished volume refuse the clients of the volumes that had its name.
func (s *Store) inheritClients(ctx context.Context, h *hostEntries, c *publicationChange) error {
	if h.record.Publication != nil {
		return nil
	}
	es, _, err := s.read(ctx, schema.PrefixFormerClients+h.rec.Name)
	if err != nil || !es[0].Exists() {
		return err
	}
	former, err := decodeEntry[schema.FormerClientsRecord](es[0])
	c.roster, c.ops = c.roster.Inherit(former.Roster), append(c.ops, clientv3.OpDelete(es[0].Key))
	return err
}
