package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/placement"
)

// CreateLog creates a log and reserves its bytes on every daemon, in one transaction, so that no
// bytes are reserved twice.
//
// Errors: ErrInvalid; ErrNameTaken; ErrConflict, as an UnfitError naming the daemon, if a daemon
// can no longer take its replica: place the log again and retry; ErrIdempotencyMismatch;
// ErrUnavailable.
func (s *Store) CreateLog(ctx context.Context, r CreateLogRequest) (*Log, error) {
	return s.createLog(ctx, creation{req: r})
}

func (s *Store) createLog(ctx context.Context, c creation) (*Log, error) {
	r := &c.req
	if err := r.check(); err != nil {
		return nil, err
	}
	ctx, cancel := s.call(ctx)
	defer cancel()
	c.hash, c.id = r.hash(ctx), uuid.NewString()
	var log *Log
	err := etcd.Retry(ctx, &UnfitError{DaemonID: r.Daemons[0], Rule: "contention"}, func() (done bool, err error) {
		log, err = s.tryCreate(ctx, &c)
		return log != nil, err
	})
	if err != nil {
		return nil, err
	}
	return log, nil
}

func (r *CreateLogRequest) check() error {
	if err := checkLogName(r.Name); err != nil {
		return err
	}
	n := len(r.Daemons)
	if n < 1 || n > MaxReplicas {
		return invalid("replicas", "must be 1 to %d, not %d", MaxReplicas, n)
	}
	seen := make(map[string]bool, n)
	for _, id := range r.Daemons {
		if err := checkID("daemons", id); err != nil {
			return err
		}
		if seen[id] {
			return invalid("daemons", "%s is listed twice; each replica needs its own daemon", id)
		}
		seen[id] = true
	}
	if majority := n/2 + 1; r.AckQuorum < majority || r.AckQuorum > n {
		return invalid("ack_quorum", "must be a majority of the replicas, %d to %d, not %d",
			majority, n, r.AckQuorum)
	}
	if err := checkPlacementRules(&r.Placement); err != nil {
		return err
	}
	if r.CapacityBytes < 1 || r.CapacityBytes > MaxBytes {
		return invalid("capacity_bytes", "must be 1 to %d, not %d", MaxBytes, r.CapacityBytes)
	}
	return checkIdempotencyKey(r.IdempotencyKey)
}

func checkPlacementRules(r *PlacementRules) error {
	switch placement.FailureDomain(r.FailureDomain) {
	case "", placement.Host, placement.Rack, placement.Zone, placement.SingleDaemon:
	default:
		return invalid("placement.failure_domain", "must be host, rack, zone or daemon, not %q", clip(r.FailureDomain))
	}
	return checkLabels(r.Labels)
}

func (r CreateLogRequest) hash(ctx context.Context) string {
	if r.RequestHash != "" {
		return requestHash(ctx, "create", r.RequestHash)
	}
	n := len(r.Daemons)
	r.Daemons = nil
	return requestHash(ctx, "create", struct {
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
}

// creationEntries holds the keys on which the creation of a log is based.
type creationEntries struct {
	idem       idempotency
	name       etcd.Entry
	volumeName etcd.Entry   // only with a volume
	daemons    []etcd.Entry // for each daemon: its daemon, live and space records
}

func (s *Store) readCreation(ctx context.Context, c *creation) (read creationEntries, at readPoint, err error) {
	keys := append(idempotencyPlaces(ctx, c.req.IdempotencyKey), schema.PrefixLogNames+c.req.Name)
	for _, id := range c.req.Daemons {
		keys = append(keys, schema.PrefixDaemons+id, schema.PrefixLive+id, schema.PrefixSpace+id)
	}
	ofLog := len(keys)
	if c.volume != nil {
		keys = append(keys, schema.PrefixVolumeNames+c.volume.rec.Name)
	}
	es, at, err := s.readAt(ctx, keys...)
	if err != nil {
		return read, at, err
	}
	read = creationEntries{idem: recall(ctx, es), name: es[2], daemons: es[3:ofLog]}
	if c.volume != nil {
		read.volumeName = es[ofLog]
	}
	return read, at, nil
}

func (s *Store) tryCreate(ctx context.Context, c *creation) (*Log, error) {
	read, at, err := s.readCreation(ctx, c)
	if err != nil {
		return nil, err
	}
	ident, err := s.identityIn(ctx, at)
	if err != nil {
		return nil, err
	}
	c.generation = ident.generation
	if answer, err := replayLog(read.idem.mine, c.hash); answer != nil || err != nil {
		return s.unlessDeleted(ctx, answer, err)
	}
	rec, change := c.record(ctx), &setChange{}
	switch {
	case c.replaces != nil:
		change, err = c.replaces.add(ctx, s, c.id, &rec)
	case read.name.Exists():
		err = fmt.Errorf("log %s: %w", c.req.Name, ErrNameTaken)
	}
	if change == nil || err != nil {
		return nil, err
	}
	cmps, ops, err := reserve(c.req.Daemons, read.daemons, rec.ReplicaBytes)
	if err != nil {
		return nil, err
	}
	cmps, ops = append(cmps, change.cmps...), append(ops, change.ops...)
	answer := publicLog(c.id, &rec)
	rememberIf, rememberOp, err := s.remember(ctx, read.idem, c.hash, answer)
	if err != nil {
		return nil, err
	}
	if c.volume != nil {
		c.volume.prefer = c.req.Daemons
		moreCmps, moreOps, err := c.volume.add(ctx, s, c.id, c.generation, read.volumeName)
		if err != nil {
			return nil, err
		}
		cmps, ops = append(cmps, moreCmps...), append(ops, moreOps...)
	}
	journalOp, err := s.logJournalOp(ctx, &logEntries{id: c.id, rec: rec}, c.entry(&rec))
	if err != nil {
		return nil, err
	}
	cmps = append(append(cmps, read.name.Unchanged(), at.cluster.Unchanged()), rememberIf...)
	ops = append(append(ops, put(schema.PrefixLogs+c.id, rec),
		put(read.name.Key, schema.LogNameRecord{Header: schema.NewHeader(), LogID: c.id}), journalOp), rememberOp...)
	rev, ok, err := s.commit(ctx, cmps, ops)
	if err != nil || !ok {
		return nil, err
	}
	answer.ModRevision = rev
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
	rec.Unserved = c.volume != nil && c.volume.adopt == nil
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

// reserve returns the writes that reserve bytes on each daemon, and the comparisons that guard
// them. es has three entries for each daemon: its record, live record and space record.
func reserve(daemons []string, es []etcd.Entry, bytes int64) ([]clientv3.Cmp, []clientv3.Op, error) {
	var cmps []clientv3.Cmp
	var ops []clientv3.Op
	for i, id := range daemons {
		daemon, live, space := es[3*i], es[3*i+1], es[3*i+2]
		next, err := fit(id, daemon, live, space, bytes)
		if err != nil {
			return nil, nil, err
		}
		cmps = append(cmps, daemon.Unchanged(), live.Unchanged(), space.Unchanged())
		ops = append(ops, put(space.Key, next))
	}
	return cmps, ops, nil
}

// fit returns the daemon's space record with the bytes reserved, or an UnfitError.
func fit(id string, daemon, live, space etcd.Entry, bytes int64) (schema.SpaceRecord, error) {
	unfit := func(rule string) error { return &UnfitError{DaemonID: id, Rule: rule} }
	if !daemon.Exists() || !space.Exists() {
		return schema.SpaceRecord{}, unfit("unknown")
	}
	if !live.Exists() {
		return schema.SpaceRecord{}, unfit("down")
	}
	rec, err := decodeEntry[schema.DaemonRecord](daemon)
	if err != nil {
		return schema.SpaceRecord{}, err
	}
	liveRec, err := decodeEntry[schema.LiveState](live)
	if err != nil {
		return schema.SpaceRecord{}, err
	}
	reservation, err := decodeEntry[schema.SpaceRecord](space)
	if err != nil {
		return schema.SpaceRecord{}, err
	}
	if rec.Draining {
		return schema.SpaceRecord{}, unfit("draining")
	}
	if isUnreachable(liveRec.Health) {
		return schema.SpaceRecord{}, unfit("unreachable")
	}
	if isReadOnly(liveRec.Health) {
		return schema.SpaceRecord{}, unfit("read-only")
	}
	if free := min(unreserved(&rec, reservation.ReservedBytes), liveRec.FreeBytes); free < bytes {
		return schema.SpaceRecord{}, &UnfitError{DaemonID: id, Rule: "space", NeedBytes: bytes, FreeBytes: max(0, free)}
	}
	reservation.ReservedBytes += bytes
	return reservation, nil
}

// publicLog returns the public form of a log from its record alone.
func publicLog(id string, rec *schema.LogRecord) Log {
	t := newTables()
	out := t.log(id, &logRow{rec: rec})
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
	es, _, err := s.read(ctx, schema.PrefixLogs+l.LogID)
	if err == nil && !es[0].Exists() {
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
	d := t.daemons[daemonID]
	if d == nil || d.live == nil {
		return nil
	}
	var out []NewReplica
	for id, logID := range d.replicas {
		log, reported := t.logs[logID].rec, d.live.summaries[id]
		allocated := log.Replica(id).State == ReplicaAllocated && log.Generation >= generation // rule: a present replica is never created again
		if allocated && (reported == nil || reported.Unwritten > 0) {
			out = append(out, NewReplica{ReplicaID: id, LogID: logID, CapacityBytes: log.CapacityBytes})
		}
	}
	slices.SortFunc(out, func(a, b NewReplica) int { return cmp.Compare(a.ReplicaID, b.ReplicaID) })
	return out[:min(len(out), removalsPerAnswer)]
}
