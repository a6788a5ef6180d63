package publications

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// A publication is part of its volume's record of hosts, so each transaction that compares that record sees it.

// MaxPublications bounds the list that each proxy gets.
const MaxPublications = 4096

// leaveTime is how long a command waits for the gateway to report that a client has just disconnected.
const leaveTime = time.Second

// HostOfAgent returns the name of an agent in a volume's list of hosts. It differs
// from the name of a local gateway on that machine.
func HostOfAgent(daemonID string) string { return "agent " + daemonID }

// HostsRecord returns the record of a volume's hosts.
func HostsRecord(generation uint64, list hostlist.List, p *schema.Publication, r roster.Roster) schema.HostsRecord {
	rec := schema.HostsRecord{Header: schema.NewHeader(), Generation: generation, List: list, Publication: p, Roster: r}
	if p != nil {
		rec.V = schema.PublishedVersion
	}
	return rec
}

// diskOf identifies the disk's contents while no gateway runs. It is "" if they are unknown.
func diskOf(h *records.Hosts) string {
	if h.Tenure.IsZero() || h.IsRestoredPublication() {
		return ""
	}
	return schema.Encode(h.Tenure)
}

// CheckNotPublished is guarded by the caller's comparison of the volume, whose record each new publication rewrites.
func (s *Service) CheckNotPublished(ctx context.Context, v *records.Volume) error {
	hosts, err := txn.Get[schema.HostsRecord](ctx, s.DB, schema.PrefixHosts+v.ID)
	if err != nil {
		return err
	}
	if hosts.Rec.Publication != nil {
		return refuse.As(refuse.ErrConflict, "%s", records.PublishedText(v.Rec.Name))
	}
	return err
}

// publicationChange is the next state of a publication.
type publicationChange struct {
	*schema.Publication // nil ends it
	roster              roster.Roster
	tx                  *txn.Txn
	kind                schema.JournalKind
	detail              string // for the journal, or ""
	isUnfenced          bool   // a replica still sees the gateway of Publication.Fence
}

// changePublication calls change with the present state, and stores what it makes of that. It returns the entries after the change.
func (s *Service) changePublication(
	ctx context.Context, idOrName string, change func(context.Context, *records.Hosts, *publicationChange) error,
) (h *records.Hosts, err error) {
	err = s.DB.Run(ctx, "publication of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		if h, err = s.ReadHosts(ctx, idOrName); err != nil {
			return err
		}
		idOrName = h.ID // only once: another volume may take the name before a retry
		c := publicationChange{
			Publication: h.Publication(), roster: h.Record.Roster, tx: tx, kind: schema.JournalVolumePublication,
		}
		if err := change(ctx, h, &c); err != nil {
			return err
		}
		if c.roster.Number == h.Record.Roster.Number && schema.Encode(c.Publication) == schema.Encode(h.Publication()) {
			return nil
		}
		return s.commitPublication(ctx, tx, h, &c)
	})
	return h, err
}

func (s *Service) commitPublication(ctx context.Context, tx *txn.Txn, h *records.Hosts, c *publicationChange) error {
	list := h.List
	switch {
	case c.Publication != nil && list.IndexOfID(c.EntryID) < 0:
		list.Entries = []hostlist.Entry{{ID: c.EntryID, Host: HostOfAgent(c.DaemonID), Pinned: true}}
	case c.Publication == nil && h.Record.Publication != nil:
		list.Entries, c.roster.Disk = nil, diskOf(h)
	}
	next := HostsRecord(h.Generation, list, c.Publication, c.roster)
	tx.If(h.HostsEntry.Unchanged())
	tx.Put(h.HostsEntry.Key, next)
	if c.roster.Number != h.Record.Roster.Number { // so that a watermark can prove that etcd has lost this change
		tx.Put(schema.KeyLastRoster, schema.NewHeader())
	}
	if h.Record.Publication == nil {
		tx.If(h.Entry.Unchanged())
		tx.Put(h.Entry.Key, h.Rec)
	}
	if c.detail != "" {
		tx.Journal(s.EntryOfLog(h.Log, schema.JournalEntry{Kind: c.kind, Volume: h.Rec.Name, Detail: c.detail}))
	}
	h.Record, h.List = next, list
	return tx.Commit(ctx)
}

// awaitHosts reads a volume's entries after each change, until done returns true or wait is closed.
func (s *Service) awaitHosts(
	ctx context.Context, volumeID string, wait <-chan struct{}, done func(*records.Hosts) bool,
) (*records.Hosts, bool, error) {
	for {
		changed := s.view.CheckOrSubscribe(volumeID, func(row *view.VolumeRow) bool { return row == nil })
		call, cancel := s.DB.Deadline(ctx)
		h, err := s.ReadHosts(call, volumeID)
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
func (s *Service) awaitLeave(ctx context.Context, idOrName string, gone func(*schema.HostsRecord) bool) {
	id, _ := s.view.FindVolume(idOrName)
	if id == "" {
		return
	}
	soon, cancel := context.WithTimeout(ctx, leaveTime)
	defer cancel()
	s.view.AwaitChange(soon, id, func(row *view.VolumeRow) bool {
		return row == nil || row.Hosts == nil || gone(row.Hosts)
	})
}

// Publish has an agent run the volume's gateway, and waits for that gateway until wait is closed.
func (s *Service) Publish(
	ctx context.Context, idOrName string, shared *bool, wait <-chan struct{},
) (*Publication, error) {
	s.awaitFirstProxy(wait)
	h, err := s.changePublication(ctx, idOrName,
		func(ctx context.Context, h *records.Hosts, c *publicationChange) (err error) {
			if err := cmp.Or(h.Log.MayOwn(ctx), checkPublicationSettled(h)); err != nil {
				return err
			}
			if shared != nil && *shared != c.roster.Shared {
				if c.roster, err = c.roster.Share(*shared); err != nil {
					return refuse.As(refuse.ErrConflict, "volume %s: %v", h.Rec.Name, err)
				}
				c.detail = fmt.Sprint("shared: ", *shared)
			}
			if c.Publication != nil {
				return nil
			}
			return s.beginPublication(ctx, h, c)
		})
	if err == nil {
		h, _, err = s.awaitHosts(ctx, h.ID, wait, func(h *records.Hosts) bool {
			p := h.Publication()
			return p == nil || p.Gateway.Epoch > 0
		})
	}
	if err == nil {
		err = s.view.WaitRevision(ctx, h.Log.AsOf.Revision)
	}
	if err != nil {
		return nil, err
	}
	s.view.RLock()
	defer s.view.RUnlock()
	if p := s.view.t.PublicationOf(h.ID); p != nil {
		return p, nil
	}
	return nil, refuse.As(refuse.ErrConflict, "volume %s was unpublished meanwhile", h.Rec.Name)
}

// checkNoLostPublication must pass before a request succeeds because a volume is not published. A restored etcd lacks
// the publications that are newer than its backup, until their gateways have reported. With fences, the request
// promises that no client writes any more.
func (s *Service) checkNoLostPublication(ctx context.Context, h *records.Hosts, fences bool) error {
	if h.Record.Generation >= h.Generation {
		return nil
	}
	if err := s.restores.CheckNoUnknownWriter(ctx, h.Log); err != nil {
		return err
	}
	now, err := s.ReadHosts(ctx, h.ID) // a gateway may have registered during that search
	switch {
	case err != nil:
		return err
	case now.HostsEntry.ModRevision != h.HostsEntry.ModRevision:
		return txn.ErrAgain
	case now.Log.WriterRec != nil && now.Log.WriterRec.Name == view.GatewayName:
		return errUnreported(h.Rec.Name)
	case fences && s.view.hasUnknownEpoch(now):
		return refuse.As(refuse.ErrConflict, "etcd was restored, and volume %s was opened after the backup, perhaps "+
			"by a gateway that is cut off: run `graven volume reconcile %[1]s`, which fences it", h.Rec.Name)
	}
	return nil
}

// hasUnknownEpoch reports whether nothing has opened a log since a restore of etcd has lost its last open.
func (v *View) hasUnknownEpoch(h *records.Hosts) bool {
	log := &h.Log.Rec
	return log.Generation < h.Generation && v.Promises(log, h.Generation).Epoch > log.Epoch
}

func errUnreported(volume string) error {
	return refuse.As(refuse.ErrConflict, "etcd was restored, and the gateway of volume %s has not reported its "+
		"clients yet: repeat the request in a few seconds", volume)
}

func checkPublicationSettled(h *records.Hosts) error {
	switch p := h.Publication(); {
	case h.IsRestoredPublication():
		return errUnreported(h.Rec.Name)
	case p != nil && p.Stopping:
		return refuse.As(refuse.ErrConflict, "volume %s is being unpublished: repeat the request when that has ended",
			h.Rec.Name)
	}
	return nil
}

func (s *Service) beginPublication(ctx context.Context, h *records.Hosts, c *publicationChange) error {
	switch {
	case h.Rec.Standby:
		return h.CheckPrimary()
	case !h.Rec.DeletingSince.IsZero():
		return fmt.Errorf("volume %s is being deleted: %w", h.Rec.Name, refuse.ErrConflict)
	case slices.ContainsFunc(h.List.Entries, func(e hostlist.Entry) bool { return e.Pinned }):
		return refuse.As(refuse.ErrOtherHost, "volume %s is pinned to host %s: stop its guest and its gateway, "+
			"then run `graven volume release %[1]s` there", h.Rec.Name, h.List.Entries[0].Host)
	}
	err := s.jobs.CheckUnused(ctx, c.tx, &records.OwnVolume{Volume: h.Volume, Log: h.Log}, h.Generation)
	if err = cmp.Or(err, h.Log.CheckNotServed(), s.restores.CheckNoUnknownWriter(ctx, h.Log)); err != nil {
		return err
	}
	err = s.jobs.CheckUnlocked(ctx, c.tx, h.Volume, h.Log)
	if err = cmp.Or(err, s.view.WaitRevision(ctx, h.Log.AsOf.Revision)); err != nil {
		return err
	}
	daemonID, err := s.view.firstGatewayHost(h.ID)
	if err = cmp.Or(err, s.inheritClients(ctx, h, c)); err != nil {
		return err
	}
	c.roster = c.roster.Resume(diskOf(h))
	c.Publication = &schema.Publication{Since: time.Now().UTC(), DaemonID: daemonID, EntryID: uuid.NewString()}
	c.detail = fmt.Sprintf("published on agent %s; shared: %v", daemonID, c.roster.Shared)
	return nil
}

// Unpublish stops the gateway of a published volume, and waits for its end until wait is closed.
func (s *Service) Unpublish(ctx context.Context, idOrName string, force bool, wait <-chan struct{}) error {
	if !force {
		s.awaitLeave(ctx, idOrName, func(rec *schema.HostsRecord) bool { return len(rec.Roster.Active()) == 0 })
	}
	h, err := s.changePublication(ctx, idOrName,
		func(ctx context.Context, h *records.Hosts, c *publicationChange) error {
			active := strings.Join(c.roster.Active(), ", ")
			switch err := h.Log.MayOwn(ctx); {
			case err != nil, c.Publication != nil && c.Stopping:
				return err
			case h.Record.Publication == nil:
				return s.checkNoLostPublication(ctx, h, force)
			case c.Publication == nil && !force:
				return checkPublicationSettled(h)
			case len(c.roster.Mappings) > 0 && !force:
				return refuse.As(refuse.ErrConflict, "volume %s has clients (%s): stop using it there, and end the "+
					"mappings with `graven volume unmap`", h.Rec.Name, active)
			case active != "" && !force:
				return refuse.As(refuse.ErrConflict,
					"volume %s has clients (%s): stop them, or evict them with --force",
					h.Rec.Name, active)
			case c.Publication != nil:
				c.Stopping = true
			}
			c.roster, c.detail = c.roster.EvictAll(), "unpublished; evicted clients: "+cmp.Or(active, "none")
			return nil
		})
	if err != nil {
		return err
	}
	_, ended, err := s.awaitHosts(ctx, h.ID, wait, func(h *records.Hosts) bool {
		p := h.Publication()
		return p == nil || !p.Stopping
	})
	if err == nil && !ended {
		return refuse.As(refuse.ErrGatewaySilent, "the gateway of volume %s is still stopping", h.Rec.Name)
	}
	return err
}
