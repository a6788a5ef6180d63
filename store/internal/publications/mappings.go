package publications

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/google/uuid"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// MapRequest asks for a mapping.
type MapRequest struct {
	Client  string
	HostNQN string // "" for that of the client's present mapping
	Key     string // "" for the host's present key, or a new one
	NoKey   bool
	Confirm bool // an unconfirmed mapping has not ended since the backup of etcd
}

// hostNQN allows the 223 bytes of the NVMe specification; read-only.
var hostNQN = regexp.MustCompile(`^nqn\.[!-~]{1,219}$`)

// clean returns the request as it is stored. Its errors never contain the key.
func (r MapRequest) clean() (MapRequest, error) {
	r.HostNQN = strings.TrimSpace(r.HostNQN)
	switch {
	case !roster.IsName(r.Client):
		return r, refuse.Invalid("host", "must have 1 to %d bytes and no control characters", roster.MaxName)
	case r.HostNQN != "" && !hostNQN.MatchString(r.HostNQN):
		return r, refuse.Invalid("host_nqn", "must be the text of /etc/nvme/hostnqn on that host, which begins with "+
			"\"nqn.\" and has no spaces, not %q", refuse.Clip(r.HostNQN))
	case r.Key == "":
		return r, nil
	case r.NoKey:
		return r, refuse.Invalid("no_key", "contradicts the key: leave one of the two out")
	}
	key, err := nvmewire.ParseKey(r.Key)
	if err != nil {
		return r, refuse.Invalid("key", "is invalid: %v", err)
	}
	r.Key = key.Text()
	return r, nil
}

// Map publishes a volume, and gives it to a host. It returns the clients when the log's writer has confirmed that.
func (s *Service) Map(ctx context.Context, idOrName string, r MapRequest, wait <-chan struct{}) (*Clients, error) {
	r, err := r.clean()
	if err != nil {
		return nil, err
	}
	s.awaitFirstProxy(wait)
	h, err := s.changePublication(ctx, idOrName,
		func(ctx context.Context, h *records.Hosts, c *publicationChange) error {
			if err := cmp.Or(h.Log.MayOwn(ctx), checkPublicationSettled(h)); err != nil {
				return err
			}
			return s.addMapping(ctx, h, c, r)
		})
	if err != nil {
		return nil, err
	}
	all, err := s.awaitConfirmation(ctx, h, wait)
	if err == nil && all.MappingOf(r.Client).ID != h.Record.Roster.MappingOf(r.Client).ID {
		return nil, refuse.As(refuse.ErrConflict, "volume %s was unmapped meanwhile", h.Rec.Name)
	}
	return all, err
}

func (s *Service) addMapping(ctx context.Context, h *records.Hosts, c *publicationChange, r MapRequest) error {
	if err := s.view.WaitRevision(ctx, h.Log.AsOf.Revision); err != nil {
		return err
	}
	former := c.roster.MappingOf(r.Client)
	isNew := former.ID == ""
	switch {
	case isNew && r.HostNQN == "":
		return refuse.Invalid("host_nqn", "is missing, and volume %s is not mapped to host %s: "+
			"`cat /etc/nvme/hostnqn` prints the value for --host-nqn on that host", h.Rec.Name, r.Client)
	case isNew && !s.view.hasTargets():
		return refuse.As(refuse.ErrConflict, "no agent accepts NVMe hosts: run `graven cluster set --nvme on`, "+
			"or give the agents the setting nvme-listen")
	case isNew && h.Log.WriterRec != nil && c.roster.StateOf(r.Client).IsActive() &&
		isConnected(c.Publication, r.Client):
		return refuse.As(refuse.ErrOtherHost, "volume %s: client %s has it by NBD: first stop what uses it there",
			h.Rec.Name, r.Client)
	case c.Publication == nil:
		if err := s.beginPublication(ctx, h, c); err != nil {
			return err
		}
	default:
		c.Missed = true
	}

	m, err := s.mappingFor(ctx, h, c, r)
	if err != nil {
		return err
	}
	if c.roster, err = c.roster.Map(m); err != nil {
		return refuse.As(refuse.ErrOtherHost, "volume %s: %v", h.Rec.Name, err)
	}
	if former.Unconfirmed && !r.Confirm { // a request is also repeated just to get the key
		return refuse.As(refuse.ErrConflict, "volume %s: etcd was restored, and the mapping of host %s may have "+
			"ended since the backup: if that host has had the volume all the time, confirm that with `graven volume "+
			"map --confirm`; otherwise first run `graven volume unmap`", h.Rec.Name, r.Client)
	}
	if isNew || former.Unconfirmed {
		c.tx.If(h.Log.Entry.Unchanged()) // it has the caller's rights
		c.kind, c.detail = schema.JournalVolumeClient, fmt.Sprintf("map %s, whose NQN is %s", m.Client, m.Host)
	}
	return nil
}

// CheckNotMapped guards a change that takes rights away. A mapping is its host's right, whoever owns the volume.
func (s *Service) CheckNotMapped(ctx context.Context, tx *txn.Txn, v *records.Volume) error {
	hosts, err := txn.Get[schema.HostsRecord](ctx, s.DB, schema.PrefixHosts+v.ID)
	if err != nil {
		return err
	}
	if all := hosts.Rec.Roster.Mappings; len(all) > 0 {
		return refuse.As(refuse.ErrConflict, "rights can't be taken away while volume %s is mapped to host %s: "+
			"first run `graven volume unmap`", v.Rec.Name, all[0].Client)
	}
	tx.If(hosts.Unchanged())
	return nil
}

// mappingFor returns the mapping that a request asks for.
//
// A host's mappings share a key, since `nvme connect-all` takes only one. So a key opens more than this volume, and
// passes from one user to no other.
func (s *Service) mappingFor(
	ctx context.Context, h *records.Hosts, c *publicationChange, r MapRequest,
) (m roster.Mapping, err error) {
	former := c.roster.MappingOf(r.Client)
	m = roster.Mapping{Client: r.Client, ID: uuid.NewString(), Host: cmp.Or(r.HostNQN, former.Host), Key: r.Key}
	switch p, known := caller.In(ctx); {
	case !known, p.Is(caller.RoleAdmin):
		m.User = former.User
	case former.ID != "" && former.User != p.Name:
		return m, refuse.As(refuse.ErrOtherHost, "volume %s: %s has mapped it to host %s: ask that user for the "+
			"key, or first unmap it", h.Rec.Name, cmp.Or(former.User, "an admin"), r.Client)
	default:
		m.User = p.Name
	}

	host := s.view.hostOf(&m)
	if former.ID == "" {
		if host.twin != "" {
			return m, refuse.As(refuse.ErrOtherHost, "volume %s: %v", h.Rec.Name, roster.TwinError(host.twin))
		}
		needsKey := !r.NoKey && r.Key == "" && host.key == ""
		if !host.isMapped || needsKey { // another volume may be giving the NQN its name, or its first key
			c.tx.If(txn.NothingNewer(schema.PrefixHosts, host.at))
		}
	}

	switch {
	case r.NoKey, r.Key != "":
	case former.ID != "":
		m.Key = former.Key
	default:
		m.Key = cmp.Or(host.key, nvmewire.NewKey().Text())
	}
	m.BlockSize, err = s.ReadBlockSize(ctx, h.ID)
	return m, err
}

// knownHost is what a user's mappings say of an NQN. Only the same user's mappings count, so that no tenant learns or
// blocks the hosts of another.
type knownHost struct {
	isMapped bool
	twin     string // another name with that NQN: two cloned machines would get each other's volumes
	key      string
	at       int64 // the view's revision
}

// hostOf returns what is known of a mapping's NQN.
func (v *View) hostOf(m *roster.Mapping) knownHost {
	v.RLock()
	defer v.RUnlock()
	known := knownHost{at: v.At}
	for _, route := range v.t.routes {
		for _, other := range route.Mappings {
			if other.Host != m.Host || other.User != m.User {
				continue
			}
			known.isMapped = true
			known.key = max(known.key, other.Key) // always the same one
			if other.Client != m.Client {
				known.twin = other.Client
			}
		}
	}
	return known
}

// Unmap ends a client's mapping, and returns when the log's writer has confirmed that. A repetition waits, too.
func (s *Service) Unmap(ctx context.Context, idOrName, client string, wait <-chan struct{}) error {
	h, err := s.changePublication(ctx, idOrName,
		func(ctx context.Context, h *records.Hosts, c *publicationChange) error {
			if err := cmp.Or(h.Log.MayOwn(ctx), checkPublicationSettled(h)); err != nil {
				return err
			}
			if c.Publication == nil {
				return s.checkNoLostPublication(ctx, h, true)
			}
			if c.roster.MappingOf(client).ID == "" {
				return nil
			}
			c.Missed = true
			return c.apply(h.Rec.Name, ClientChange{roster.Release, client})
		})
	if err == nil && h.Publication() != nil {
		_, err = s.awaitConfirmation(ctx, h, wait)
	}
	return err
}
