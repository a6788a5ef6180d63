package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/successor"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// CreateLog creates a log and reserves its bytes on every daemon, in one transaction, so that no
// bytes are reserved twice.
//
// Errors: ErrInvalid; ErrNameTaken; ErrConflict, as an UnfitError naming the daemon, if a daemon
// can no longer take its replica: place the log again and retry; ErrIdempotencyMismatch;
// ErrUnavailable.
func (s *Store) CreateLog(ctx context.Context, r CreateLogRequest) (*Log, error) {
	if successor.VolumeOf(r.Name) != "" {
		return nil, refuse.Invalid("name", "is reserved for the next log of a volume; choose another name")
	}
	return s.createLog(ctx, creation{req: r})
}

func (s *Store) createLog(ctx context.Context, c creation) (*Log, error) {
	r := &c.req
	if err := r.check(); err != nil {
		return nil, err
	}
	c.hash, c.id = r.hash(ctx), uuid.NewString()
	var log *Log
	contention := &UnfitError{DaemonID: r.Daemons[0], Rule: "contention"}
	err := s.db.RunOr(ctx, contention, func(ctx context.Context, tx *txn.Txn) (err error) {
		log, err = s.tryCreate(ctx, tx, &c)
		return err
	})
	if err != nil {
		return nil, err
	}
	return log, nil
}

func (r *CreateLogRequest) check() error {
	if err := refuse.CheckLogName(r.Name); err != nil {
		return err
	}
	n := len(r.Daemons)
	if n < 1 || n > MaxReplicas {
		return refuse.Invalid("replicas", "must be 1 to %d, not %d", MaxReplicas, n)
	}
	seen := make(map[string]bool, n)
	for _, id := range r.Daemons {
		if err := refuse.CheckID("daemons", id); err != nil {
			return err
		}
		if seen[id] {
			return refuse.Invalid("daemons", "%s is listed twice; each replica needs its own daemon", id)
		}
		seen[id] = true
	}
	if majority := n/2 + 1; r.AckQuorum < majority || r.AckQuorum > n {
		return refuse.Invalid("ack_quorum", "must be a majority of the replicas, %d to %d, not %d",
			majority, n, r.AckQuorum)
	}
	if n-len(r.Down) < r.AckQuorum {
		return refuse.Invalid("daemons", "an ack quorum of %d must be up, not %d", r.AckQuorum, n-len(r.Down))
	}
	if err := checkPlacementRules(&r.Placement); err != nil {
		return err
	}
	if r.CapacityBytes < 1 || r.CapacityBytes > MaxBytes {
		return refuse.Invalid("capacity_bytes", "must be 1 to %d, not %d", MaxBytes, r.CapacityBytes)
	}
	return refuse.CheckIdempotencyKey(r.IdempotencyKey)
}

func checkPlacementRules(r *PlacementRules) error {
	switch placement.FailureDomain(r.FailureDomain) {
	case "", placement.Host, placement.Rack, placement.Zone, placement.SingleDaemon:
	default:
		return refuse.Invalid("placement.failure_domain", "must be host, rack, zone or daemon, not %q",
			refuse.Clip(r.FailureDomain))
	}
	return checkLabels(r.Labels)
}

func (r CreateLogRequest) hash(ctx context.Context) string {
	if r.RequestHash != "" {
		return records.RequestHash(ctx, "create", r.RequestHash)
	}
	n := len(r.Daemons)
	r.Daemons = nil
	return records.RequestHash(ctx, "create", struct {
		CreateLogRequest
		Replicas int
	}{r, n})
}

// creation is the state of one CreateLog call across its attempts.
type creation struct {
	req        CreateLogRequest
	hash       string
	id         string
	generation uint64 // the cluster generation

	volume   *volumeCreation // the volume that is created with the log, or nil
	replaces *logReplacement // the volume's log that the new log replaces, or nil
	succeeds *Handover       // for which the log is prepared, or nil
}

// creationEntries holds the keys on which the creation of a log is based.
type creationEntries struct {
	idem             records.Idempotency
	name, volumeName *txn.RawRow
	daemons          []*daemonEntries
}

func (s *Store) readCreation(ctx context.Context, c *creation) (read creationEntries, at txn.Point, err error) {
	read = creationEntries{idem: records.IdempotencyOf(ctx, c.req.IdempotencyKey)}
	read.name = txn.Raw(schema.PrefixLogNames + c.req.Name)
	slots := read.idem.Places(read.name)
	for _, id := range c.req.Daemons {
		d := daemonAt(id)
		d.mayBeDown = slices.Contains(c.req.Down, id)
		read.daemons, slots = append(read.daemons, d), d.slots(slots...)
	}
	if c.volume != nil {
		read.volumeName = txn.Raw(schema.PrefixVolumeNames + c.volume.rec.Name)
		slots = append(slots, read.volumeName)
	}
	at, err = s.db.Load(ctx, slots...)
	return read, at, err
}

func (s *Store) tryCreate(ctx context.Context, tx *txn.Txn, c *creation) (*Log, error) {
	read, at, err := s.readCreation(ctx, c)
	if err != nil {
		return nil, err
	}
	ident, err := s.rollback.IdentityIn(ctx, at)
	if err != nil {
		return nil, err
	}
	c.generation = ident.Generation
	if answer, err := replayLog(read.idem.Mine(), c.hash); answer != nil || err != nil {
		return s.unlessDeleted(ctx, answer, err)
	}
	rec := c.record(ctx)
	switch {
	case c.replaces != nil:
		err = c.replaces.replaceLog(ctx, tx, s, c.id, &rec)
	case read.name.Exists():
		err = fmt.Errorf("log %s: %w", c.req.Name, ErrNameTaken)
	case c.succeeds != nil:
		err = s.addSuccessor(ctx, tx, c.succeeds, &rec)
	}
	if err != nil {
		return nil, err
	}
	if err := reserve(tx, rec.ReplicaBytes, read.daemons...); err != nil {
		return nil, err
	}
	if c.volume != nil {
		c.volume.Prefer = c.req.Daemons
		if err := c.volume.addToLog(ctx, tx, s, c.id, c.generation, read.volumeName.Entry); err != nil {
			return nil, err
		}
		if err := s.addSettings(ctx, tx, c.volume, &rec); err != nil {
			return nil, err
		}
	}
	if err := s.chargeCreation(ctx, tx, c, &rec); err != nil {
		return nil, err
	}
	answer := publicLog(c.id, &rec)
	s.records.Remember(tx, read.idem, c.hash, answer)
	tx.Journal(s.records.EntryOfLog(&records.Log{ID: c.id, Rec: rec}, c.entry(&rec)))
	tx.If(read.name.Unchanged(), at.Cluster.Unchanged())
	tx.Put(schema.PrefixLogs+c.id, rec)
	tx.Put(read.name.Key, schema.LogNameRecord{Header: schema.NewHeader(), LogID: c.id})
	if err := tx.Commit(ctx); err != nil {
		return nil, err
	}
	answer.ModRevision = tx.Revision()
	if seen, ok := s.view.Log(c.id); ok {
		return &seen, nil
	}
	return &answer, nil
}

// entry returns the journal entry.
func (c *creation) entry(rec *schema.LogRecord) JournalEntry {
	switch {
	case c.volume != nil:
		return JournalEntry{Kind: JournalVolumeCreated, Volume: c.volume.rec.Name, Detail: describeVolume(&c.volume.rec) + "; its log: " + describeLog(rec)}
	case c.replaces != nil:
		return c.replaces.entry(rec)
	}
	return JournalEntry{Kind: JournalLogCreated, Detail: describeLog(rec)}
}

func (c *creation) record(ctx context.Context) schema.LogRecord {
	rec := schema.LogRecord{
		Header: schema.NewHeader(), Name: c.req.Name, AckQuorum: c.req.AckQuorum,
		CapacityBytes: c.req.CapacityBytes, ReplicaBytes: c.req.CapacityBytes + ReplicaOverheadBytes,
		SetVersion: 1, CreatedAt: time.Now().UTC(), Placement: c.req.Placement, Generation: c.generation,
	}
	rec.Owner, rec.Groups = ownerOfNew(ctx)
	if c.volume != nil {
		rec.Owner, rec.Groups = ownerOfNewVolume(ctx)
	}
	if c.volume != nil && c.volume.adopt != nil {
		c.volume.adopt.complete(&rec)
	}
	for _, id := range c.req.Daemons {
		rec.Replicas = append(rec.Replicas, schema.ReplicaRecord{
			ReplicaID: uuid.NewString(), DaemonID: id, State: ReplicaAllocated,
		})
	}
	return rec
}

// reserve reserves bytes on each daemon.
func reserve(tx *txn.Txn, bytes int64, daemons ...*daemonEntries) error {
	for _, d := range daemons {
		next, err := d.fit(bytes)
		if err != nil {
			return err
		}
		tx.If(d.daemon.Unchanged(), d.live.Unchanged(), d.space.Unchanged())
		tx.Put(d.space.Key, next)
	}
	return nil
}

// fit returns the daemon's space record with the bytes reserved, or an UnfitError.
func (d *daemonEntries) fit(bytes int64) (schema.SpaceRecord, error) {
	id, rec, reservation := d.id, d.daemon.Rec, d.space.Rec
	unfit := func(rule string) error { return &UnfitError{DaemonID: id, Rule: rule} }
	if !d.daemon.Exists() || !d.space.Exists() {
		return schema.SpaceRecord{}, unfit("unknown")
	}
	liveRec, err := schema.LiveState{FreeBytes: rec.CapacityBytes}, error(nil)
	if d.live.Exists() {
		liveRec, err = txn.Decode[schema.LiveState](d.live.Entry)
	} else if !d.mayBeDown {
		err = unfit("down")
	}
	if err != nil {
		return schema.SpaceRecord{}, err
	}
	if rec.Draining {
		return schema.SpaceRecord{}, unfit("draining")
	}
	if view.IsUnreachable(liveRec.Health) && !d.mayBeDown {
		return schema.SpaceRecord{}, unfit("unreachable")
	}
	if view.IsReadOnly(liveRec.Health) {
		return schema.SpaceRecord{}, unfit("read-only")
	}
	if free := min(view.Unreserved(&rec, reservation.ReservedBytes), liveRec.FreeBytes); free < bytes {
		return schema.SpaceRecord{}, &UnfitError{DaemonID: id, Rule: "space", NeedBytes: bytes, FreeBytes: max(0, free)}
	}
	reservation.ReservedBytes += bytes
	return reservation, nil
}

// publicLog returns the public form of a log from its record alone.
func publicLog(id string, rec *schema.LogRecord) Log {
	t := newTables()
	out := t.Log(id, &view.LogRow{Rec: rec})
	out.State = LogClosed
	for i := range out.Replicas {
		out.Replicas[i].Lacks = "" // the record does not tell
	}
	return out
}

// unlessDeleted returns the log that was created with an idempotency key, or an error if it was
// deleted.
func (s *Store) unlessDeleted(ctx context.Context, l *Log, err error) (*Log, error) {
	if l == nil || err != nil {
		return nil, err
	}
	log := txn.Raw(schema.PrefixLogs + l.LogID)
	_, err = s.db.Load(ctx, log)
	if err == nil && !log.Exists() {
		err = fmt.Errorf("%w: log %s, which was created with this key, has been deleted; use a new key for a new log", ErrIdempotencyMismatch, l.Name)
	}
	if err != nil {
		return nil, err
	}
	return l, nil
}

// NewReplica is an empty replica of a new log. Its daemon creates it before a writer needs it.
type NewReplica struct {
	ReplicaID     string
	LogID         string
	CapacityBytes int64
}

// newReplicas returns the daemon's allocated replicas that it has not reported as completely
// created. It omits logs of an earlier cluster generation: their replicas may have held records
// (see LogRecord.EnterGeneration), and an empty replica would count at the next open.
func (t *tables) newReplicas(daemonID string, generation uint64) []NewReplica {
	d := t.Daemons[daemonID]
	if d == nil || d.Live == nil {
		return nil
	}
	var out []NewReplica
	for id, logID := range d.Replicas {
		log, reported := t.Logs[logID].Rec, d.Live.Summaries[id]
		allocated := log.Replica(id).State == ReplicaAllocated && log.Generation >= generation // rule: a present replica is never created again
		if allocated && (reported == nil || reported.Unwritten > 0) {
			out = append(out, NewReplica{ReplicaID: id, LogID: logID, CapacityBytes: log.CapacityBytes})
		}
	}
	slices.SortFunc(out, func(a, b NewReplica) int { return cmp.Compare(a.ReplicaID, b.ReplicaID) })
	return out[:min(len(out), removalsPerAnswer)]
}
