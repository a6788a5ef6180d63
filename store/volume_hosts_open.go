package store

import (
	"context"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/publications"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// hostOpen is the change to a volume's list of hosts when a gateway opens the volume's log.
type hostOpen struct {
	hosts        etcd.Entry
	record       schema.HostsRecord
	before, next hostlist.List
	fences       bool // the current writer is on another host, and will be fenced
}

// openAsHost returns the change to the list of hosts, or nil unless a gateway opens the log.
func (s *Store) openAsHost(ctx context.Context, o *opening, l *records.Log, v *records.Volume) (*hostOpen, error) {
	r := &o.req
	if err := v.CheckPrimary(); err != nil && o.changesDisk() && jobs.ClaimIn(ctx) == nil {
		if r.HostEntry != "" { // after ErrOtherHost, a gateway whose host is listed tries again at once
			err = refuse.As(ErrInvalid, "%v", err)
		}
		return nil, err
	}
	if v != nil && r.HostEntry == "" && r.Name != view.GatewayName && o.mayRewrite() {
		return nil, s.publications.CheckNotPublished(ctx, v)
	}
	if v == nil || r.Recovering || r.HostEntry == "" && r.Name != view.GatewayName {
		return nil, nil //nolint:nilnil // there is nothing to do
	}
	hosts, err := txn.Get[schema.HostsRecord](ctx, s.db, schema.PrefixHosts+v.ID)
	if err != nil {
		return nil, err
	}
	rec := hosts.Rec
	if p := rec.Publication; p != nil && (rec.Generation < o.ident.Generation || p.EntryID != HostingIn(ctx).EntryID) {
		return nil, refuse.As(ErrOtherHost, "%s", records.PublishedText(v.Rec.Name))
	}
	h := &hostOpen{hosts: hosts.Entry, record: rec, before: rec.InGeneration(o.ident.Generation)}
	if r.HostEntry == "" {
		h.next, err = h.before.OpenUnlisted(r.Host, r.Takeover)
	} else {
		h.next, h.fences, err = h.before.Open(r.HostEntry, r.Writes, l.User())
	}
	if err != nil {
		return nil, hostsError(v.Rec.Name, err)
	}
	if i := h.next.IndexOfID(r.HostEntry); i >= 0 {
		h.next.Entries[i].Socket = r.Socket
	}
	return h, nil
}

// writeHosts adds the comparisons and writes for the open's transaction. l is the log after it.
func (h *hostOpen) writeHosts(tx *txn.Txn, s *Store, v *records.Volume, l *records.Log, generation uint64) {
	if h == nil {
		return
	}
	if !h.next.Equal(h.before) {
		s.putHosts(tx, v, l, h.before,
			publications.HostsRecord(generation, h.next, h.record.Publication, h.record.Roster))
	}
	tx.If(h.hosts.Unchanged())
}

// migrates reports whether the open is a step of a live migration, and so no takeover.
func (h *hostOpen) migrates(from string) bool {
	return h != nil && h.fences && h.before.Index(from) >= 0
}
