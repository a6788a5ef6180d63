package records

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Publication returns a copy of the volume's publication. It is nil for a publication from before a restore of etcd.
func (h *Hosts) Publication() *schema.Publication {
	if h.Record.Publication == nil || h.Record.Generation < h.Generation {
		return nil
	}
	return new(*h.Record.Publication)
}

// IsRestoredPublication reports whether the volume was published at the time of etcd's backup.
func (h *Hosts) IsRestoredPublication() bool {
	return h.Record.Publication != nil && h.Publication() == nil
}

// PublishedText says that a publication is in the way, and how to end it.
func PublishedText(volume string) string {
	return fmt.Sprintf("volume %s is published: stop its clients, and run `graven volume unpublish %[1]s`", volume)
}

// Hosts holds a volume with its log and its hosts, as read from etcd.
type Hosts struct {
	*Volume
	Log        *Log
	HostsEntry etcd.Entry
	Record     schema.HostsRecord
	Limits     schema.VolumeLimits
	Generation uint64
	List       hostlist.List
	Tenure     hostlist.Tenure
	former     hostlist.List // the list of an earlier generation, if the current generation has no list
	Gateways   []etcd.Entry  // of the listed hosts, while there are two
}

// ReadHosts reads a volume with its log, its hosts and its limits.
func (s *Reader) ReadHosts(ctx context.Context, idOrName string) (*Hosts, error) {
	v, err := s.ReadVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	hosts := txn.At[schema.HostsRecord](schema.PrefixHosts + v.ID)
	limits := txn.At[schema.LimitsRecord](schema.PrefixLimits + v.ID)
	l, err := s.ReadLog(ctx, v.Rec.LogID, hosts, limits)
	if err != nil {
		return nil, err
	}
	ident, err := s.Rollback.IdentityIn(ctx, l.AsOf)
	if err != nil {
		return nil, err
	}
	rec := hosts.Rec
	h := &Hosts{
		Volume: v, Log: l, HostsEntry: hosts.Entry, Record: rec, Generation: ident.Generation,
		List: rec.InGeneration(ident.Generation),
	}
	h.Limits = limits.Rec.VolumeLimits
	h.Tenure = s.TenureOf(l, ident.Generation) // while it is unknown, the open is refused
	if rec.Generation < ident.Generation {
		h.former = rec.List
	}
	if len(h.List.Entries) > 1 {
		h.Gateways, _, err = s.DB.Read(ctx, schema.GatewayKey(v.ID, h.List.Entries[0].ID),
			schema.GatewayKey(v.ID, h.List.Entries[1].ID))
	}
	return h, err
}

// Now returns what the rules of hostlist need to know about the gateways.
func (h *Hosts) Now() hostlist.Now {
	now := h.Log.User()
	now.Former, now.Second = h.former, len(h.Gateways) > 1 && h.Gateways[1].Exists()
	return now
}

// User returns the process that has the log open. It ignores a recovering agent, which any client
// may fence.
func (l *Log) User() hostlist.Now {
	if w := l.WriterRec; w != nil && !w.Recovering {
		return hostlist.Now{Writer: w.Host, Gateway: w.Name == view.GatewayName}
	}
	return hostlist.Now{}
}
