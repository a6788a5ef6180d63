package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/published/roster"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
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
	l, err := s.readLog(ctx, v.rec.LogID, schema.PrefixHosts+v.id, schema.PrefixLimits+v.id)
	if err != nil {
		return nil, err
	}
	ident, err := s.identityIn(ctx, l.asOf)
	if err != nil {
		return nil, err
	}
	limits, err := decodeIf[schema.LimitsRecord](l.extra[1])
	if err != nil {
		return nil, err
	}
	rec, err := decodeIf[schema.HostsRecord](l.extra[0])
	h := &hostEntries{volumeEntries: v, log: l, hosts: l.extra[0], record: rec, generation: ident.generation, list: rec.InGeneration(ident.generation)}
	h.limits = limits.VolumeLimits
	h.tenure, _ = s.view.tenure(l, ident.generation) // while it is unknown, the open is refused
	if rec.Generation < ident.generation {
		h.former = rec.List
	}
	if err == nil && len(h.list.Entries) > 1 {
		h.gateways, _, err = s.read(ctx, schema.GatewayKey(v.id, h.list.Entries[0].ID), schema.GatewayKey(v.id, h.list.Entries[1].ID))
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
	ctx, cancel := s.call(ctx)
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
	ctx, cancel := s.call(ctx)
	defer cancel()
	_, err := s.changeHosts(ctx, idOrName, func(h *hostEntries) (hostlist.List, error) { return h.list.Release(entryID), nil })
	return err
}

// changeHosts writes the list that change returns.
func (s *Store) changeHosts(ctx context.Context, idOrName string, change func(*hostEntries) (hostlist.List, error)) (out *VolumeHosts, err error) {
	err = etcd.Retry(ctx, fmt.Errorf("hosts of volume %s: %w", idOrName, ErrConflict), func() (bool, error) {
		h, err := s.readHosts(ctx, idOrName)
		if err != nil {
			return false, err
		}
		idOrName = h.id // only once: another volume may take the name before a retry
		if err := h.log.mayOwn(ctx); err != nil {
			return false, err
		}
		if h.publication() != nil {
			return false, &messageError{ErrOtherHost, publishedText(h.rec.Name)}
		}
		next, err := change(h)
		if err != nil {
			return false, hostsError(h.rec.Name, err)
		}
		ok := next.Equal(h.list)
		if !ok {
			ok, err = s.commitHosts(ctx, h, next)
		}
		h.list, h.gateways = next, nil
		out = h.public()
		return ok, err
	})
	return out, err
}

func (s *Store) commitHosts(ctx context.Context, h *hostEntries, next hostlist.List) (bool, error) {
	ops, err := s.hostsOps(ctx, h.volumeEntries, h.log, h.list, hostsRecord(h.generation, next, nil, h.record.Roster.SuspendAll()))
	if err != nil {
		return false, err
	}
	if len(next.Entries) > 1 && h.list.IndexOfID(next.Entries[1].ID) < 0 { // its gateway has yet to start
		heard, err := s.announceOp(ctx, h.id, next.Entries[1].ID, HostGateway{})
		if err != nil {
			return false, err
		}
		ops = append(ops, heard)
	}
	_, ok, err := s.commit(ctx, []clientv3.Cmp{h.hosts.Unchanged(), h.volume.Unchanged(), h.log.writer.Unchanged()}, ops)
	return ok, err
}

// hostsOps returns the write of a list, and of a journal entry if hosts were added or removed.
func (s *Store) hostsOps(ctx context.Context, v *volumeEntries, l *logEntries, before hostlist.List, next schema.HostsRecord) ([]clientv3.Op, error) {
	ops := []clientv3.Op{put(schema.PrefixHosts+v.id, next)}
	e, ok := hostsJournalEntry(before, next.List)
	if !ok {
		return ops, nil
	}
	e.Volume, e.Detail = v.rec.Name, clipDetail(e.Detail)
	journalOp, err := s.logJournalOp(ctx, l, e)
	return append(ops, journalOp), err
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
