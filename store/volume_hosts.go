package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/gravenio/graven/internal/published/roster"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/volume/hostlist"
)

const (
	// gatewayName is the writer's name of a volume's gateway, in all releases. Commands that open a
	// volume have others.
	gatewayName = "volume serve"
	// joinedTTL is how long a migration's target stays listed without a running gateway.
	joinedTTL = time.Minute
	maxHost   = 255
	maxSocket = 107
)

// HostAction is how a host gets into a volume's list.
type HostAction string

// The actions; see package hostlist.
const (
	HostJoin     HostAction = "join"
	HostTakeover HostAction = "takeover"
	HostEnter    HostAction = "enter"
)

// ListHostRequest requests an entry in a volume's list of hosts.
type ListHostRequest struct {
	Action  HostAction
	EntryID string // chosen by the client, so that a repetition changes nothing
	Host    string
	Pin     bool
	// Wanted and Replaces are for HostEnter; see [hostlist.List.Enter].
	Wanted   bool
	Replaces string
}

// hostEntries holds a volume with its log and its hosts, as read from etcd.
type hostEntries struct {
	*volumeEntries
	log        *logEntries
	hosts      etcd.Entry
	record     schema.HostsRecord
	limits     VolumeLimits
	generation uint64
	list       hostlist.List
	tenure     hostlist.Tenure
	former     hostlist.List // the list of an earlier generation, if the current generation has no list
	gateways   []etcd.Entry  // of the listed hosts, while there are two
}

func (s *Store) readHosts(ctx context.Context, idOrName string) (*hostEntries, error) {
	v, err := s.readVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	hosts := txn.At[schema.HostsRecord](schema.PrefixHosts + v.id)
	limits := txn.At[schema.LimitsRecord](schema.PrefixLimits + v.id)
	l, err := s.readLog(ctx, v.rec.LogID, hosts, limits)
	if err != nil {
		return nil, err
	}
	ident, err := s.identityIn(ctx, l.asOf)
	if err != nil {
		return nil, err
	}
	rec := hosts.Rec
	h := &hostEntries{volumeEntries: v, log: l, hosts: hosts.Entry, record: rec, generation: ident.generation, list: rec.InGeneration(ident.generation)}
	h.limits = limits.Rec.VolumeLimits
	h.tenure, _ = s.view.tenure(l, ident.generation) // while it is unknown, the open is refused
	if rec.Generation < ident.generation {
		h.former = rec.List
	}
	if len(h.list.Entries) > 1 {
		h.gateways, _, err = s.db.Read(ctx, schema.GatewayKey(v.id, h.list.Entries[0].ID), schema.GatewayKey(v.id, h.list.Entries[1].ID))
	}
	return h, err
}

func (h *hostEntries) now() hostlist.Now {
	now := h.log.user()
	now.Former, now.Second = h.former, len(h.gateways) > 1 && h.gateways[1].Exists()
	return now
}

// user returns the process that has the log open. It ignores a recovering agent, which any client
// may fence.
func (l *logEntries) user() hostlist.Now {
	if w := l.writerRec; w != nil && !w.Recovering {
		return hostlist.Now{Writer: w.Host, Gateway: w.Name == gatewayName}
	}
	return hostlist.Now{}
}

// ListHost adds a host to a volume's list of hosts.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrOtherHost; ErrNotServed, if there is no
// gateway to join; ErrOlderServers, for a pinned entry; ErrConflict; ErrUnavailable.
func (s *Store) ListHost(ctx context.Context, idOrName string, r ListHostRequest) (*VolumeHosts, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	if r.Pin {
		if err := s.view.noOlderServers(); err != nil { // they let any host open the log
			return nil, err
		}
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	e := hostlist.Entry{ID: r.EntryID, Host: r.Host, Pinned: r.Pin, Tenure: hostlist.Tenure{Holder: r.EntryID}}
	return s.changeHosts(ctx, idOrName, func(h *hostEntries) (hostlist.List, error) {
		switch {
		case !h.rec.DeletingSince.IsZero():
			return h.list, fmt.Errorf("it is being deleted: %w", ErrConflict)
		case h.record.Roster.StateOf(r.Host) == roster.Evicted:
			return h.list, &messageError{ErrOtherHost, fmt.Sprintf("host %s was evicted: stop what has used the disk there, then run `graven volume admit`", r.Host)}
		case r.Action == HostJoin:
			return h.list.Join(e, h.now())
		case r.Action == HostEnter:
			now := h.now()
			if w := h.log.unleased; w != nil && w.Host != unknownHost {
				now.Writer, now.Gateway = w.Host, true
			}
			return h.list.Enter(e, now, r.Wanted, r.Replaces)
		}
		return h.list.TakeOver(e), nil
	})
}

func (r *ListHostRequest) check() error {
	if r.Action != HostJoin && r.Action != HostTakeover && r.Action != HostEnter {
		return invalid("action", "must be join, takeover or enter, not %q", clip(string(r.Action)))
	}
	if r.Host == "" || len(r.Host) > maxHost || strings.ContainsFunc(r.Host, unicode.IsControl) {
		return invalid("host", "must have 1 to %d bytes and no control characters, not %q", maxHost, clip(r.Host))
	}
	return checkUUID("entry_id", r.EntryID)
}

// ReleaseHost removes an entry from a volume's list of hosts. It is idempotent.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrConflict; ErrUnavailable.
func (s *Store) ReleaseHost(ctx context.Context, idOrName, entryID string) error {
	if err := checkUUID("entry_id", entryID); err != nil {
		return err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	_, err := s.changeHosts(ctx, idOrName, func(h *hostEntries) (hostlist.List, error) { return h.list.Release(entryID), nil })
	return err
}

// changeHosts writes the list that change returns.
func (s *Store) changeHosts(ctx context.Context, idOrName string, change func(*hostEntries) (hostlist.List, error)) (out *VolumeHosts, err error) {
	err = s.db.Run(ctx, "hosts of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		h, err := s.readHosts(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = h.id // only once: another volume may take the name before a retry
		if err := h.log.mayOwn(ctx); err != nil {
			return err
		}
		if h.publication() != nil {
			return &messageError{ErrOtherHost, publishedText(h.rec.Name)}
		}
		next, err := change(h)
		if err != nil {
			return hostsError(h.rec.Name, err)
		}
		if !next.Equal(h.list) {
			err = s.commitHosts(ctx, tx, h, next)
		}
		h.list, h.gateways = next, nil
		out = h.public()
		return err
	})
	return out, err
}

func (s *Store) commitHosts(ctx context.Context, tx *txn.Txn, h *hostEntries, next hostlist.List) error {
	s.putHosts(tx, h.volumeEntries, h.log, h.list, hostsRecord(h.generation, next, nil, h.record.Roster.SuspendAll()))
	if len(next.Entries) > 1 && h.list.IndexOfID(next.Entries[1].ID) < 0 { // its gateway has yet to start
		if err := s.putGateway(ctx, tx, h.id, next.Entries[1].ID, HostGateway{}); err != nil {
			return err
		}
	}
	tx.If(h.hosts.Unchanged(), h.volume.Unchanged(), h.log.writer.Unchanged())
	return tx.Commit(ctx)
}

// putHosts adds the write of a list, and of a journal entry if hosts were added or removed.
func (s *Store) putHosts(tx *txn.Txn, v *volumeEntries, l *logEntries, before hostlist.List, next schema.HostsRecord) {
	tx.Put(schema.PrefixHosts+v.id, next)
	e, ok := hostsJournalEntry(before, next.List)
	if !ok {
		return
	}
	e.Volume = v.rec.Name
	tx.Journal(s.entryOfLog(l, e))
}

// hostsJournalEntry returns the journal entry for a change of a list of hosts.
func hostsJournalEntry(before, after hostlist.List) (JournalEntry, bool) {
	var came, gone []string
	for _, e := range after.Entries {
		if before.IndexOfID(e.ID) < 0 {
			came = append(came, e.Host)
		}
	}
	for _, e := range before.Entries {
		if after.Index(e.Host) < 0 {
			gone = append(gone, e.Host)
		}
	}
	e, left := JournalEntry{Kind: JournalVolumeHosts}, strings.Join(gone, " and ")
	switch {
	case len(came) > 0 && len(after.Entries) > 1:
		e.Detail = fmt.Sprintf("host %s joins %s for a live migration", came[0], after.Entries[0].Host)
		if left != "" {
			e.Detail += fmt.Sprintf(", in the place of %s, which has no gateway", left)
		}
	case len(came) > 0 && left != "":
		e.Kind, e.Detail = JournalVolumeTakenOver, fmt.Sprintf("host %s takes the volume over from %s", came[0], left)
	case len(came) > 0:
		e.Detail = fmt.Sprintf("host %s has the volume", came[0])
	case left != "" && len(after.Entries) > 0:
		e.Detail = fmt.Sprintf("host %s leaves; the volume is on %s", left, after.Entries[0].Host)
	case left != "":
		e.Detail = fmt.Sprintf("host %s leaves; the volume has no host", left)
	}
	return e, e.Detail != ""
}

// hostsError names the volume in a refusal.
func hostsError(volume string, err error) error {
	switch {
	case errors.Is(err, hostlist.ErrOtherHost):
		return &messageError{ErrOtherHost, fmt.Sprintf("volume %s: %v", volume, err)}
	case errors.Is(err, hostlist.ErrNoSource):
		return &messageError{ErrNotServed, fmt.Sprintf("volume %s can't be joined: %v", volume, err)}
	}
	return fmt.Errorf("volume %s: %w", volume, err)
}

// messageError is an error that matches a sentinel but has its own message.
type messageError struct {
	kind error
	text string
}

func (e *messageError) Error() string { return e.text }
func (e *messageError) Unwrap() error { return e.kind }
