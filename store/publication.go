package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/published/roster"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/volume/hostlist"
)

// A publication is part of its volume's record of hosts, so each transaction that compares that record sees it.

// MaxPublications bounds the list that each proxy gets.
const MaxPublications = 4096

// leaveTime is how long a command waits for the gateway to report that a client has just disconnected.
const leaveTime = time.Second

// hostOfAgent returns the name of an agent in a volume's list of hosts. It differs from the name of a local gateway on that machine.
func hostOfAgent(daemonID string) string { return "agent " + daemonID }

func hostsRecord(generation uint64, list hostlist.List, p *schema.Publication, r roster.Roster) schema.HostsRecord {
	rec := schema.HostsRecord{Header: schema.NewHeader(), Generation: generation, List: list, Publication: p, Roster: r}
	if p != nil {
		rec.V = schema.PublishedVersion
	}
	return rec
}

// publication returns a copy of the volume's publication. It is nil for a publication from before a restore of etcd.
func (h *hostEntries) publication() *schema.Publication {
	if h.record.Publication == nil || h.record.Generation < h.generation {
		return nil
	}
	return new(*h.record.Publication)
}

func (h *hostEntries) isRestoredPublication() bool {
	return h.record.Publication != nil && h.publication() == nil
}

// disk identifies the disk's contents while no gateway runs. It is "" if they are unknown.
func (h *hostEntries) disk() string {
	if h.tenure.IsZero() || h.isRestoredPublication() {
		return ""
	}
	return schema.Encode(h.tenure)
}

func publishedText(volume string) string {
	return fmt.Sprintf("volume %s is published: stop its clients, and run `graven volume unpublish %[1]s`", volume)
}

// checkNotPublished is guarded by the caller's comparison of the volume, whose record each new publication rewrites.
func (s *Store) checkNotPublished(ctx context.Context, v *volumeEntries) error {
	hosts, err := txn.Get[schema.HostsRecord](ctx, s.db, schema.PrefixHosts+v.id)
	if err != nil {
		return err
	}
	if hosts.Rec.Publication != nil {
		return &messageError{ErrConflict, publishedText(v.rec.Name)}
	}
	return err
}

// publicationChange is the next state of a publication.
type publicationChange struct {
	*schema.Publication // nil ends it
	roster              roster.Roster
	tx                  *txn.Txn
	kind                JournalKind
	detail              string // for the journal, or ""
}

// changePublication calls change with the present state, and stores what it makes of that. It returns the entries after the change.
func (s *Store) changePublication(ctx context.Context, idOrName string, change func(context.Context, *hostEntries, *publicationChange) error) (h *hostEntries, err error) {
	err = s.db.Run(ctx, "publication of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		if h, err = s.readHosts(ctx, idOrName); err != nil {
			return err
		}
		idOrName = h.id // only once: another volume may take the name before a retry
		c := publicationChange{Publication: h.publication(), roster: h.record.Roster, tx: tx, kind: JournalVolumePublication}
		if err := change(ctx, h, &c); err != nil {
			return err
		}
		if c.roster.Number == h.record.Roster.Number && schema.Encode(c.Publication) == schema.Encode(h.publication()) {
			return nil
		}
		return s.commitPublication(ctx, tx, h, &c)
	})
	return h, err
}

func (s *Store) commitPublication(ctx context.Context, tx *txn.Txn, h *hostEntries, c *publicationChange) error {
	list := h.list
	switch {
	case c.Publication != nil && list.IndexOfID(c.EntryID) < 0:
		list.Entries = []hostlist.Entry{{ID: c.EntryID, Host: hostOfAgent(c.DaemonID), Pinned: true}}
	case c.Publication == nil && h.record.Publication != nil:
		list.Entries, c.roster.Disk = nil, h.disk()
	}
	next := hostsRecord(h.generation, list, c.Publication, c.roster)
	tx.If(h.hosts.Unchanged())
	tx.Put(h.hosts.Key, next)
	if h.record.Publication == nil {
		tx.If(h.volume.Unchanged())
		tx.Put(h.volume.Key, h.rec)
	}
	if c.detail != "" {
		tx.Journal(s.entryOfLog(h.log, JournalEntry{Kind: c.kind, Volume: h.rec.Name, Detail: c.detail}))
	}
	h.record, h.list = next, list
	return tx.Commit(ctx)
}

// awaitHosts reads a volume's entries after each change, until done returns true or wait is closed.
func (s *Store) awaitHosts(ctx context.Context, volumeID string, wait <-chan struct{}, done func(*hostEntries) bool) (*hostEntries, bool, error) {
	for {
		changed := s.view.checkOrSubscribe(volumeID, func(_ *tables, row *volumeRow) bool { return row == nil })
		call, cancel := s.db.Deadline(ctx)
		h, err := s.readHosts(call, volumeID)
		if cancel(); err != nil || done(h) {
			return h, err == nil, err
		}
		select {
		case <-changed:
		case <-wait:
			return h, false, nil
		}
	}
}

// awaitLeave waits a moment until a volume's record shows that a client has gone.
func (s *Store) awaitLeave(ctx context.Context, idOrName string, gone func(*schema.HostsRecord) bool) {
	v, ok := s.view.Volume(idOrName)
	if !ok {
		return
	}
	soon, cancel := context.WithTimeout(ctx, leaveTime)
	defer cancel()
	s.view.awaitSnapshots(soon, v.VolumeID, func(_ *tables, row *volumeRow) bool { return row == nil || row.hosts == nil || gone(row.hosts) })
}

// Publish has an agent run the volume's gateway, and waits for that gateway until wait is closed. Unless shared is nil, it
// sets whether the volume takes several writers.
//
// Errors: ErrNotFound; ErrForeignLog; ErrLogInUse or ErrOtherHost if the volume is in use; ErrOlderServers; ErrConflict; ErrUnavailable.
func (s *Store) Publish(ctx context.Context, idOrName string, shared *bool, wait <-chan struct{}) (*Publication, error) {
	s.awaitFirstProxy(wait)
	h, err := s.changePublication(ctx, idOrName, func(ctx context.Context, h *hostEntries, c *publicationChange) (err error) {
		if err := cmp.Or(h.log.mayOwn(ctx), h.checkPublicationSettled()); err != nil {
			return err
		}
		if shared != nil && *shared != c.roster.Shared {
			if c.roster, err = c.roster.Share(*shared); err != nil {
				return &messageError{ErrConflict, fmt.Sprintf("volume %s: %v", h.rec.Name, err)}
			}
			c.detail = fmt.Sprint("shared: ", *shared)
		}
		if c.Publication != nil {
			return nil
		}
		return s.beginPublication(ctx, h, c)
	})
	if err == nil {
		h, _, err = s.awaitHosts(ctx, h.id, wait, func(h *hostEntries) bool { p := h.publication(); return p == nil || p.Gateway.Epoch > 0 })
	}
	if err == nil {
		err = s.view.WaitRevision(ctx, h.log.asOf.Revision)
	}
	if err != nil {
		return nil, err
	}
	if v, _ := s.view.Volume(h.id); v.Publication != nil {
		return v.Publication, nil
	}
	return nil, &messageError{ErrConflict, fmt.Sprintf("volume %s was unpublished meanwhile", h.rec.Name)}
}

func (h *hostEntries) checkPublicationSettled() error {
	switch p := h.publication(); {
	case h.isRestoredPublication():
		return &messageError{ErrConflict, fmt.Sprintf("etcd was restored, and the gateway of volume %s has not reported its clients yet: repeat the request in a few seconds", h.rec.Name)}
	case p != nil && p.Stopping:
		return &messageError{ErrConflict, fmt.Sprintf("volume %s is being unpublished: repeat the request when that has ended", h.rec.Name)}
	}
	return nil
}

func (s *Store) beginPublication(ctx context.Context, h *hostEntries, c *publicationChange) error {
	switch {
	case !h.rec.DeletingSince.IsZero():
		return fmt.Errorf("volume %s is being deleted: %w", h.rec.Name, ErrConflict)
	case slices.ContainsFunc(h.list.Entries, func(e hostlist.Entry) bool { return e.Pinned }):
		return &messageError{ErrOtherHost, fmt.Sprintf("volume %s is pinned to host %s: stop its guest and its gateway, then run `graven volume release %[1]s` there", h.rec.Name, h.list.Entries[0].Host)}
	}
	err := s.checkUnused(ctx, c.tx, &snapshotVolume{volumeEntries: h.volumeEntries, log: h.log}, h.generation)
	if err = cmp.Or(err, h.log.checkNotServed(), s.checkNoUnknownWriter(ctx, h.log)); err != nil {
		return err
	}
	err = s.checkUnlocked(ctx, c.tx, h.volumeEntries, h.log)
	if err = cmp.Or(err, s.view.WaitRevision(ctx, h.log.asOf.Revision)); err != nil {
		return err
	}
	daemonID, err := s.view.firstGatewayHost(h.id)
	if err = cmp.Or(err, s.inheritClients(ctx, h, c)); err != nil {
		return err
	}
	c.roster = c.roster.Resume(h.disk())
	c.Publication = &schema.Publication{Since: time.Now().UTC(), DaemonID: daemonID, EntryID: uuid.NewString()}
	c.detail = fmt.Sprintf("published on agent %s; shared: %v", daemonID, c.roster.Shared)
	return nil
}

// Unpublish stops the gateway of a published volume, and waits for its end until wait is closed. With force, it evicts the clients.
//
// Errors: ErrNotFound; ErrForeignLog; ErrConflict if the volume has clients; ErrGatewaySilent while the gateway is stopping; ErrUnavailable.
func (s *Store) Unpublish(ctx context.Context, idOrName string, force bool, wait <-chan struct{}) error {
	if !force {
		s.awaitLeave(ctx, idOrName, func(rec *schema.HostsRecord) bool { return len(rec.Roster.Active()) == 0 })
	}
	h, err := s.changePublication(ctx, idOrName, func(ctx context.Context, h *hostEntries, c *publicationChange) error {
		active := strings.Join(c.roster.Active(), ", ")
		switch err := h.log.mayOwn(ctx); {
		case err != nil, h.record.Publication == nil, c.Publication != nil && c.Stopping:
			return err
		case c.Publication == nil && !force:
			return h.checkPublicationSettled()
		case active != "" && !force:
			return &messageError{ErrConflict, fmt.Sprintf("volume %s has clients (%s): stop them, or evict them with --force", h.rec.Name, active)}
		case c.Publication != nil:
			c.Stopping = true
		}
		c.roster, c.detail = c.roster.EvictAll(), "unpublished; evicted clients: "+cmp.Or(active, "none")
		return nil
	})
	if err != nil {
		return err
	}
	_, ended, err := s.awaitHosts(ctx, h.id, wait, func(h *hostEntries) bool { p := h.publication(); return p == nil || !p.Stopping })
	if err == nil && !ended {
		return &messageError{ErrGatewaySilent, fmt.Sprintf("the gateway of volume %s is still stopping", h.rec.Name)}
	}
	return err
}
