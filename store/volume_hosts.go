package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/store/internal/publications"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

const (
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

// ListHost adds a host to a volume's list of hosts.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrOtherHost; ErrNotServed, if there is no
// gateway to join; ErrConflict; ErrUnavailable.
func (s *Store) ListHost(ctx context.Context, idOrName string, r ListHostRequest) (*VolumeHosts, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	e := hostlist.Entry{ID: r.EntryID, Host: r.Host, Pinned: r.Pin, Tenure: hostlist.Tenure{Holder: r.EntryID}}
	return s.changeHosts(ctx, idOrName, func(h *records.Hosts) (hostlist.List, error) {
		switch {
		case !h.Rec.DeletingSince.IsZero():
			return h.List, fmt.Errorf("it is being deleted: %w", ErrConflict)
		case h.Record.Roster.StateOf(r.Host) == roster.Evicted:
			return h.List, refuse.As(ErrOtherHost,
				"host %s was evicted: stop what has used the disk there, then run `graven volume admit`", r.Host)
		case r.Action == HostJoin:
			return h.List.Join(e, h.Now())
		case r.Action == HostEnter:
			now := h.Now()
			if w := h.Log.Unleased; w != nil && w.Host != view.UnknownHost {
				now.Writer, now.Gateway = w.Host, true
			}
			return h.List.Enter(e, now, r.Wanted, r.Replaces)
		}
		return h.List.TakeOver(e), nil
	})
}

func (r *ListHostRequest) check() error {
	if r.Action != HostJoin && r.Action != HostTakeover && r.Action != HostEnter {
		return refuse.Invalid("action", "must be join, takeover or enter, not %q", refuse.Clip(string(r.Action)))
	}
	if r.Host == "" || len(r.Host) > maxHost || strings.ContainsFunc(r.Host, unicode.IsControl) {
		return refuse.Invalid("host", "must have 1 to %d bytes and no control characters, not %q", maxHost,
			refuse.Clip(r.Host))
	}
	return refuse.CheckUUID("entry_id", r.EntryID)
}

// ReleaseHost removes an entry from a volume's list of hosts. It is idempotent.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrConflict; ErrUnavailable.
func (s *Store) ReleaseHost(ctx context.Context, idOrName, entryID string) error {
	if err := refuse.CheckUUID("entry_id", entryID); err != nil {
		return err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	_, err := s.changeHosts(ctx, idOrName, func(h *records.Hosts) (hostlist.List, error) {
		return h.List.Release(entryID), nil
	})
	return err
}

// changeHosts writes the list that change returns.
func (s *Store) changeHosts(
	ctx context.Context, idOrName string, change func(*records.Hosts) (hostlist.List, error),
) (out *VolumeHosts, err error) {
	err = s.db.Run(ctx, "hosts of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		h, err := s.records.ReadHosts(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = h.ID // only once: another volume may take the name before a retry
		if err := h.Log.MayOwn(ctx); err != nil {
			return err
		}
		if h.Publication() != nil {
			return refuse.As(ErrOtherHost, "%s", records.PublishedText(h.Rec.Name))
		}
		next, err := change(h)
		if err != nil {
			return hostsError(h.Rec.Name, err)
		}
		if err := h.CheckPrimary(); err != nil && len(next.Entries) > len(h.List.Entries) {
			return err
		}
		if !next.Equal(h.List) {
			err = s.commitHosts(ctx, tx, h, next)
		}
		h.List, h.Gateways = next, nil
		out = publicHosts(h)
		return err
	})
	return out, err
}

func (s *Store) commitHosts(ctx context.Context, tx *txn.Txn, h *records.Hosts, next hostlist.List) error {
	s.putHosts(tx, h.Volume, h.Log, h.List,
		publications.HostsRecord(h.Generation, next, nil, h.Record.Roster.SuspendAll()))
	if len(next.Entries) > 1 && h.List.IndexOfID(next.Entries[1].ID) < 0 { // its gateway has yet to start
		if err := s.putGateway(ctx, tx, h.ID, next.Entries[1].ID, HostGateway{}); err != nil {
			return err
		}
	}
	tx.If(h.HostsEntry.Unchanged(), h.Entry.Unchanged(), h.Log.Writer.Unchanged())
	return tx.Commit(ctx)
}

// putHosts adds the write of a list, and of a journal entry if hosts were added or removed.
func (s *Store) putHosts(
	tx *txn.Txn, v *records.Volume, l *records.Log, before hostlist.List, next schema.HostsRecord,
) {
	tx.Put(schema.PrefixHosts+v.ID, next)
	e, ok := hostsJournalEntry(before, next.List)
	if !ok {
		return
	}
	e.Volume = v.Rec.Name
	tx.Journal(s.records.EntryOfLog(l, e))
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
		return refuse.As(ErrOtherHost, "volume %s: %v", volume, err)
	case errors.Is(err, hostlist.ErrNoSource):
		return refuse.As(ErrNotServed, "volume %s can't be joined: %v", volume, err)
	}
	return fmt.Errorf("volume %s: %w", volume, err)
}
