package store

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

const (
	// observeEvery is the minimum interval between two scans for outages. An outage that only one
	// scan sees gets no journal entry.
	observeEvery = 400 * time.Millisecond
	// These limits keep a transaction within etcd's size limits. The next transaction writes the
	// rest.
	recordSubjects   = 250
	maxOutageRecords = 40
)

// outageTracker is the leader's state for the outages whose end is not yet in the journal.
type outageTracker struct {
	unavailable map[string]struct{} // the IDs of logs
	outages     map[resource]*outage
	scanned     time.Time
}

// outage is a period in which a resource is unavailable.
type outage struct {
	resource
	resourceState
	after    resourceState // the description after the recovery
	since    time.Time
	noticed  time.Time // when this leader first saw the outage
	seen     time.Time // when this leader last saw the outage
	until    time.Time // zero while the outage lasts
	recorded bool      // the start is in the journal
}

// recordOutages writes the journal entries about outages that have started or ended. It waits a few
// seconds for related outages, so that a failed rack gets one entry.
func (l *leader) recordOutages(ctx context.Context) {
	c, now := &l.outages, time.Now()
	if now.Sub(c.scanned) < observeEvery {
		return
	}
	c.scanned = now
	v := l.s.view
	v.core.RLock()
	c.observe(v.t, l.s.outages, now)
	rows, rev := maps.Clone(v.t.outages.rows), v.core.At
	v.core.RUnlock()
	var err error
	switch gone, back := c.due(now.Add(-l.s.opts.GatherOutages)); {
	case len(gone) > 0:
		err = l.recordOutageStarts(ctx, gone[:min(len(gone), maxOutageRecords*recordSubjects)], rev)
	case len(back) > 0:
		err = l.recordOutageEnds(ctx, back, rows)
	}
	if err != nil && ctx.Err() == nil {
		l.s.log.Debug("an outage was not written to the journal; retrying", "error", err)
	}
}

// observe reconciles the tracked outages with the resources that are unavailable now, and with the
// outage records.
func (c *outageTracker) observe(t *tables, changes *Changes, now time.Time) {
	if c.outages == nil {
		c.outages = make(map[resource]*outage)
	}
	for s, since := range t.outages.since {
		if c.outages[s] == nil {
			c.outages[s] = &outage{resource: s, resourceState: t.stateOfResource(s), since: since}
		}
	}
	c.eachUnavailable(t, changes, func(s resource, since time.Time) {
		a := c.outages[s]
		if a == nil {
			if since.IsZero() || since.After(now) {
				since = now
			}
			a = &outage{resource: s, resourceState: t.stateOfResource(s), since: since, noticed: now}
			c.outages[s] = a
		}
		a.seen, a.until = now, time.Time{}
	})
	for s, a := range c.outages {
		_, recorded := t.outages.since[s]
		if !a.seen.Equal(now) && a.until.IsZero() {
			a.until, a.after = now, t.stateOfResource(s)
		}
		if !recorded && !a.until.IsZero() && (a.recorded || a.seen.Equal(a.noticed)) {
			delete(c.outages, s)
		}
		a.recorded = recorded
	}
}

// eachUnavailable calls found for each unavailable resource, with the start of the outage if the
// view knows it.
func (c *outageTracker) eachUnavailable(t *tables, changes *Changes, found func(s resource, since time.Time)) {
	anew, _, logs := changes.take(t)
	if anew {
		c.unavailable = make(map[string]struct{})
	}
	for id := range logs {
		delete(c.unavailable, id)
		if l := t.Logs[id]; l != nil && t.completeReplicas(l, "") < l.Rec.OpenQuorum() {
			c.unavailable[id] = struct{}{}
		}
	}
	for id := range c.unavailable {
		found(resource{schema.OutageQuorum, id}, time.Time{})
	}
	for id, d := range t.Daemons {
		if d.Known() && d.Live == nil {
			found(resource{schema.OutageDaemon, id}, view.Latest(d.Rec.DownSince, d.DownAt))
		}
	}
	for id, v := range t.Volumes {
		if v.Rec == nil {
			continue
		}
		if lost := t.lostGateway(id, v); lost != nil {
			found(resource{schema.OutageGateway, id}, lost.Since)
		}
		switch s := (resource{schema.OutageStore, id}); {
		case v.Report != nil && v.Report.StoreError != "":
			found(s, v.Report.At)
		case t.storeFailure(id, c.outages[s] != nil && c.outages[s].until.IsZero()) != "":
			found(s, time.Time{})
		}
	}
}

// due returns all outages whose start must be journaled, if any of them was noticed before this
// time, and likewise all outages whose end must be journaled.
func (c *outageTracker) due(before time.Time) (gone, back []*outage) {
	for _, a := range c.outages {
		switch {
		case !a.recorded:
			gone = append(gone, a)
		case !a.until.IsZero():
			back = append(back, a)
		}
	}
	if !slices.ContainsFunc(gone, func(a *outage) bool { return a.noticed.Before(before) }) {
		gone = nil
	}
	if !slices.ContainsFunc(back, func(a *outage) bool { return a.until.Before(before) }) {
		back = nil
	}
	slices.SortFunc(gone, compareOutages)
	slices.SortFunc(back, compareOutages)
	return gone, back
}

// recordOutageStarts records the start of outages and writes their journal entries, unless an
// outage record is newer than the view.
func (l *leader) recordOutageStarts(ctx context.Context, gone []*outage, rev int64) error {
	tx := l.begin()
	for _, same := range byKind(gone) {
		for some := range slices.Chunk(same, recordSubjects) {
			rec := schema.OutageRecord{Header: schema.NewHeader(), Kind: same[0].kind, Since: make(map[string]int64, len(some))}
			for _, a := range some {
				rec.Since[a.id] = a.since.UnixMilli()
			}
			tx.Put(schema.PrefixOutages+uuid.NewString(), rec)
		}
	}
	tx.If(txn.NothingNewer(schema.PrefixOutages, rev))
	return commitOutages(ctx, tx, gone, outageStartEntry)
}

// recordOutageEnds removes ended outages from their records and writes their journal entries.
// Deleted resources get no entry.
func (l *leader) recordOutageEnds(ctx context.Context, back []*outage, rows map[string]outageRow) error {
	ended := make(map[resource]*outage, len(back))
	for _, a := range back {
		ended[a.resource] = a
	}
	tx, changed := l.begin(), 0
	var journaled []*outage
	for key, row := range rows {
		rec := schema.OutageRecord{Header: schema.NewHeader(), Kind: row.rec.Kind, Since: make(map[string]int64)}
		for id, since := range row.rec.Since {
			if a := ended[resource{rec.Kind, id}]; a == nil {
				rec.Since[id] = since
			} else if a.after.name != "" {
				journaled = append(journaled, a)
			}
		}
		switch len(rec.Since) {
		case len(row.rec.Since):
			continue
		case 0:
			tx.Delete(key)
		default:
			tx.Put(key, rec)
		}
		tx.If(txn.HasRevision(key, row.mod))
		if changed++; changed == maxOutageRecords {
			break
		}
	}
	slices.SortFunc(journaled, compareOutages)
	return commitOutages(ctx, tx, journaled, outageEndEntry)
}

// commitOutages commits changes of the outage records, with one journal entry for each kind of
// outage.
func commitOutages(ctx context.Context, tx *txn.Txn, outages []*outage, entry func([]*outage) JournalEntry) error {
	for _, same := range byKind(outages) {
		tx.Journal(entry(same))
	}
	return tx.Try(ctx)
}
