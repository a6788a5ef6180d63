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
	// observeEvery is the least time between two looks for outages. What is seen only once gets no entry.
	observeEvery = 400 * time.Millisecond
	// These keep a transaction within etcd's limits. The rest is told next time.
	recordSubjects = 250
	mostRecords    = 40
)

// chronicle is what the leader knows of the outages that the journal has not told to their end.
type chronicle struct {
	unavailable map[string]struct{} // the IDs of logs
	absences    map[absentee]*absence
	looked      time.Time
}

// absence is the time in which a subject is away.
type absence struct {
	absentee
	about
	after   about // when it had returned
	since   time.Time
	noticed time.Time // when this leader saw it first
	seen    time.Time // and last
	until   time.Time // zero while it is away
	told    bool      // it is on record
}

// tellOutages writes the journal's entries about what has gone away or returned. It waits a few seconds for more of the same, so that
// a rack that fails gets one entry.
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

// observe compares the absences with what is away now, and with what is on record.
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

// away calls found with each subject that is away, and since when, if the view knows that.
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

// due returns all absences whose beginning is to be told, if one of them was noticed before a time; and the same for their ends.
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

// tellGone puts absences on record, with their entries, unless a record is newer than the view.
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

// tellBack takes absences out of their records, with their entries. Subjects that were deleted get none.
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

// tell commits changes of the records with one entry for each kind of the absences.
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
