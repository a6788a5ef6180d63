package store

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
)

const (
	// observeEvery is the minimum interval between two scans for outages. An outage that only one
	// scan sees gets no journal entry.
	observeEvery = 400 * time.Millisecond
	// These limits keep a transaction within etcd's size limits. The next transaction writes the
	// rest.
	recordSubjects = 250
	mostRecords    = 40
)

// chronicle is the leader's state for the outages whose end is not yet in the journal.
type chronicle struct {
	unavailable map[string]struct{} // the IDs of logs
	absences    map[absentee]*absence
	looked      time.Time
}

// absence is a period in which a resource is unavailable.
type absence struct {
	absentee
	about
	after   about // the description after the recovery
	since   time.Time
	noticed time.Time // when this leader first saw the outage
	seen    time.Time // when this leader last saw the outage
	until   time.Time // zero while the outage lasts
	told    bool      // the start is in the journal
}

// tellOutages writes the journal entries about outages that have started or ended. It waits a few
// seconds for related outages, so that a failed rack gets one entry.
func (l *leader) tellOutages(ctx context.Context) {
	c, now := &l.chronicle, time.Now()
	if now.Sub(c.looked) < observeEvery {
		return
	}
	c.looked = now
	v := l.s.view
	v.mu.RLock()
	c.observe(v.t, l.s.outages, now)
	rows, rev := maps.Clone(v.t.outages.rows), v.revision
	v.mu.RUnlock()
	var err error
	switch gone, back := c.due(now.Add(-l.s.opts.GatherOutages)); {
	case len(gone) > 0:
		err = l.tellGone(ctx, gone[:min(len(gone), mostRecords*recordSubjects)], rev)
	case len(back) > 0:
		err = l.tellBack(ctx, back, rows)
	}
	if err != nil && ctx.Err() == nil {
		l.s.log.Debug("an outage was not written to the journal; retrying", "error", err)
	}
}

// observe reconciles the tracked outages with the resources that are unavailable now, and with the
// outage records.
func (c *chronicle) observe(t *tables, changes *Changes, now time.Time) {
	if c.absences == nil {
		c.absences = make(map[absentee]*absence)
	}
	for s, since := range t.outages.since {
		if c.absences[s] == nil {
			c.absences[s] = &absence{absentee: s, about: t.about(s), since: since}
		}
	}
	c.away(t, changes, func(s absentee, since time.Time) {
		a := c.absences[s]
		if a == nil {
			if since.IsZero() || since.After(now) {
				since = now
			}
			a = &absence{absentee: s, about: t.about(s), since: since, noticed: now}
			c.absences[s] = a
		}
		a.seen, a.until = now, time.Time{}
	})
	for s, a := range c.absences {
		_, recorded := t.outages.since[s]
		if !a.seen.Equal(now) && a.until.IsZero() {
			a.until, a.after = now, t.about(s)
		}
		if !recorded && !a.until.IsZero() && (a.told || a.seen.Equal(a.noticed)) {
			delete(c.absences, s)
		}
		a.told = recorded
	}
}

// away calls found for each unavailable resource, with the start of the outage if the view knows
// it.
func (c *chronicle) away(t *tables, changes *Changes, found func(s absentee, since time.Time)) {
	anew, _, logs := changes.take(t)
	if anew {
		c.unavailable = make(map[string]struct{})
	}
	for id := range logs {
		delete(c.unavailable, id)
		if l := t.logs[id]; l != nil && t.copies(l, "") < l.rec.OpenQuorum() {
			c.unavailable[id] = struct{}{}
		}
	}
	for id := range c.unavailable {
		found(absentee{schema.OutageQuorum, id}, time.Time{})
	}
	for id, d := range t.daemons {
		if d.known() && d.live == nil {
			found(absentee{schema.OutageDaemon, id}, latest(d.rec.DownSince, d.downAt))
		}
	}
	for id, v := range t.volumes {
		if v.rec == nil {
			continue
		}
		if lost := t.lostGateway(id, v); lost != nil {
			found(absentee{schema.OutageGateway, id}, lost.Since)
		}
		switch s := (absentee{schema.OutageStore, id}); {
		case v.report != nil && v.report.StoreError != "":
			found(s, v.report.At)
		case t.storeTrouble(id, c.absences[s] != nil && c.absences[s].until.IsZero()) != "":
			found(s, time.Time{})
		}
	}
}

// due returns all outages whose start must be journaled, if any of them was noticed before this
// time, and likewise all outages whose end must be journaled.
func (c *chronicle) due(before time.Time) (gone, back []*absence) {
	for _, a := range c.absences {
		switch {
		case !a.told:
			gone = append(gone, a)
		case !a.until.IsZero():
			back = append(back, a)
		}
	}
	if !slices.ContainsFunc(gone, func(a *absence) bool { return a.noticed.Before(before) }) {
		gone = nil
	}
	if !slices.ContainsFunc(back, func(a *absence) bool { return a.until.Before(before) }) {
		back = nil
	}
	slices.SortFunc(gone, compareAbsences)
	slices.SortFunc(back, compareAbsences)
	return gone, back
}

// tellGone records the start of outages and writes their journal entries, unless an outage record
// is newer than the view.
func (l *leader) tellGone(ctx context.Context, gone []*absence, rev int64) error {
	var ops []clientv3.Op
	for _, same := range byKind(gone) {
		for some := range slices.Chunk(same, recordSubjects) {
			rec := schema.OutageRecord{Header: schema.NewHeader(), Kind: same[0].kind, Since: make(map[string]int64, len(some))}
			for _, a := range some {
				rec.Since[a.id] = a.since.UnixMilli()
			}
			ops = append(ops, put(schema.PrefixOutages+uuid.NewString(), rec))
		}
	}
	return l.tell(ctx, []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(schema.PrefixOutages), "<", rev+1).WithPrefix()}, ops, gone, goneEntry)
}

// tellBack removes ended outages from their records and writes their journal entries. Deleted
// resources get no entry.
func (l *leader) tellBack(ctx context.Context, back []*absence, rows map[string]outageRow) error {
	ended := make(map[absentee]*absence, len(back))
	for _, a := range back {
		ended[a.absentee] = a
	}
	var cmps []clientv3.Cmp
	var ops []clientv3.Op
	var told []*absence
	for key, row := range rows {
		rec := schema.OutageRecord{Header: schema.NewHeader(), Kind: row.rec.Kind, Since: make(map[string]int64)}
		for id, since := range row.rec.Since {
			if a := ended[absentee{rec.Kind, id}]; a == nil {
				rec.Since[id] = since
			} else if a.after.name != "" {
				told = append(told, a)
			}
		}
		switch len(rec.Since) {
		case len(row.rec.Since):
			continue
		case 0:
			ops = append(ops, clientv3.OpDelete(key))
		default:
			ops = append(ops, put(key, rec))
		}
		if cmps = append(cmps, clientv3.Compare(clientv3.ModRevision(key), "=", row.mod)); len(cmps) == mostRecords {
			break
		}
	}
	slices.SortFunc(told, compareAbsences)
	return l.tell(ctx, cmps, ops, told, backEntry)
}

// tell commits changes of the outage records, with one journal entry for each kind of outage.
func (l *leader) tell(ctx context.Context, cmps []clientv3.Cmp, ops []clientv3.Op, absences []*absence, entry func([]*absence) JournalEntry) error {
	ctx, cancel := l.s.call(ctx)
	defer cancel()
	for _, same := range byKind(absences) {
		op, err := l.s.entry(ctx, entry(same))
		if err != nil {
			return err
		}
		ops = append(ops, op)
	}
	_, err := l.commit(ctx, cmps, ops)
	return err
}
