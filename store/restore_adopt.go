package store

import (
	"context"
	"errors"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/planner"
)

// After a rollback, a log's record may name an outdated replica set. The seals in the replicas name
// the newer set. Daemons report them when they register, which all do after a rollback. The first
// call that depends on the set then adopts the newer one into the record.

// SealReport is the replica set that the newest seal of a replica names.
type SealReport = schema.SealReport

// maxAhead limits how many seals of one daemon are recorded, because etcd limits the size of a
// record. The next registration reports the others.
const maxAhead = 1024

// maxSetJump limits how far a seal's set version may exceed the record's. A higher version can't be
// the result of replacements, and would leave too few versions for later ones.
const maxSetJump = uint64(1) << 32

// namesNewerSet says whether the seal names a newer set than the record.
func namesNewerSet(s *SealReport, rec *schema.LogRecord) bool {
	return s.SetVersion > rec.SetVersion && s.SetVersion-rec.SetVersion <= maxSetJump
}

// ahead returns the seals that name a newer set than the log's record. Usually there are none.
func (t *tables) ahead(inventory []ReplicaSummary, seals []SealReport) []SealReport {
	logOf := make(map[string]string, len(inventory))
	for _, r := range inventory {
		logOf[r.ReplicaID] = r.LogID
	}
	var out []SealReport
	for _, s := range seals {
		if l := t.logs[logOf[s.ReplicaID]]; l != nil && namesNewerSet(&s, l.rec) && len(out) < maxAhead {
			out = append(out, s)
		}
	}
	return out
}

// newerSet is the newer set that seals name, and where its members are.
type newerSet struct {
	version uint64
	members []string
	// at has the daemon of each member that is not in the record.
	at map[string]string
	// missing has the members that no daemon reports. Their daemons in at don't exist, like those that were declared lost.
	missing []string
	// hasQuorum says that only these members keep the set from being adopted, and that the log opens without them.
	hasQuorum bool
}

// witness counts the daemons that report a set.
type witness struct {
	seal    SealReport
	trusted bool                // a replica that the record names reports it
	members map[string]struct{} // daemons that hold a member that reports it
}

// sightings calls see for each daemon that has registered in this cluster generation.
func (t *tables) sightings(generation uint64, see func(daemonID string, live *liveRow)) {
	for id, d := range t.daemons {
		if d.rec != nil && d.live != nil && d.live.rec.Generation == generation {
			see(id, d.live)
		}
	}
}

// newerSet returns the newest set that is confirmed, or nil if none is newer than the record's. A
// seal is accepted from the daemon that the record names for the replica. As all replicas may have
// been replaced, it is also accepted if an ack quorum of the members that it names report it, each
// on another daemon.
func (t *tables) newerSet(logID string, rec *schema.LogRecord, generation uint64) (*newerSet, error) {
	claims := make(map[string]*witness)
	t.sightings(generation, func(daemonID string, live *liveRow) {
		for _, s := range live.rec.Seals {
			r := live.summaries[s.ReplicaID]
			if r == nil || r.LogID != logID || !namesNewerSet(&s, rec) || len(s.Set) != rec.Members() {
				continue
			}
			key := fmt.Sprint(s.SetVersion, s.Set)
			w := claims[key]
			if w == nil {
				w = &witness{seal: s, members: make(map[string]struct{})}
				claims[key] = w
			}
			w.hear(rec, daemonID, s.ReplicaID)
		}
	})
	best, err := newest(claims, rec)
	if best == nil || err != nil {
		return nil, err
	}
	n := &newerSet{version: best.SetVersion, members: best.Set}
	return n, t.locate(n, logID, rec, generation)
}

func (w *witness) hear(rec *schema.LogRecord, daemonID, replicaID string) {
	if r := rec.Replica(replicaID); r != nil && r.DaemonID == daemonID {
		w.trusted = true
	}
	if slices.Contains(w.seal.Set, replicaID) {
		w.members[daemonID] = struct{}{}
	}
}

// newest returns the newest confirmed set. If two sets have the same version, the log has two
// histories, and an operator must choose.
func newest(claims map[string]*witness, rec *schema.LogRecord) (*SealReport, error) {
	var best *SealReport
	twice := false
	for _, w := range claims {
		if !w.trusted && len(w.members) < rec.AckQuorum {
			continue
		}
		if best == nil || w.seal.SetVersion > best.SetVersion {
			best, twice = &w.seal, false
		} else if w.seal.SetVersion == best.SetVersion {
			twice = true
		}
	}
	if twice {
		return nil, fmt.Errorf("log %s: %w: daemons report different sets of version %d; "+
			"take its records from the replicas with `graven pool export`", rec.Name, ErrSetBehind, best.SetVersion)
	}
	return best, nil
}

// locate finds the members that are not in the record in the daemons' inventories. It returns an
// error if a member is missing or found more than once.
func (t *tables) locate(n *newerSet, logID string, rec *schema.LogRecord, generation uint64) error {
	n.at = make(map[string]string)
	taken := make(map[string]string)
	reported := 0
	for _, id := range n.members {
		daemonID, found := "", t.holders(logID, id, rec.ReplicaBytes, generation)
		if r := rec.Replica(id); r != nil {
			daemonID = r.DaemonID
		} else if len(found) == 0 {
			daemonID, n.missing = "lost-"+id, append(n.missing, id)
			n.at[id] = daemonID
		} else {
			if len(found) != 1 {
				return n.lacks(rec, id, found)
			}
			daemonID = found[0]
			n.at[id] = daemonID
		}
		if other := taken[daemonID]; other != "" {
			return fmt.Errorf("log %s: %w: replicas %s and %s of set version %d are both on daemon %s",
				rec.Name, ErrSetBehind, other, id, n.version, daemonID)
		}
		if taken[daemonID] = id; slices.Contains(found, daemonID) {
			reported++
		}
	}
	if len(n.missing) > 0 {
		n.hasQuorum = reported >= rec.OpenQuorum()
		return n.lacks(rec, n.missing[0], nil)
	}
	return nil
}

func (n *newerSet) lacks(rec *schema.LogRecord, id string, found []string) error {
	if len(found) > 1 {
		return fmt.Errorf("log %s: %w: replica %s of set version %d is reported by several daemons: %v; stop those whose pool is a copy",
			rec.Name, ErrSetBehind, id, n.version, found)
	}
	remedy := "start that replica's daemon"
	if volumeOfLogName(rec.Name) != "" {
		if remedy += ", or if it is lost, run `graven volume recover NAME`"; !n.hasQuorum {
			remedy += " with --new-log"
		}
	}
	return fmt.Errorf("log %s: %w: its replicas name set version %d with replica %s, which no daemon has reported "+
		"since etcd was restored; %s", rec.Name, ErrSetBehind, n.version, id, remedy)
}

// holders returns the daemons that report the replica for this log and with this size.
func (t *tables) holders(logID, replicaID string, bytes int64, generation uint64) []string {
	var out []string
	t.sightings(generation, func(daemonID string, live *liveRow) {
		if r := live.summaries[replicaID]; r != nil && r.LogID == logID && r.Bytes == bytes {
			out = append(out, daemonID)
		}
	})
	slices.Sort(out)
	return out
}

// adopt writes the newest set that the seals name into the log's record, if it is newer, and
// reports whether it did. Daemons whose replicas leave quarantine must register again.
//
// Errors: ErrSetBehind, if there is a newer set that can't be adopted; ErrConflict, if something
// changed meanwhile; ErrUnavailable.
func (s *Store) adopt(ctx context.Context, l *logEntries) (bool, error) {
	return s.adoptSet(ctx, l, false)
}

// adoptSet is adopt. With giveUp, the members that no daemon reports count as lost if the log opens without them.
func (s *Store) adoptSet(ctx context.Context, l *logEntries, giveUp bool) (bool, error) {
	ident, err := s.identityIn(ctx, l.asOf)
	if err != nil {
		return false, err
	}
	s.view.mu.RLock()
	n, err := s.view.t.newerSet(l.id, &l.rec, ident.generation)
	s.view.mu.RUnlock()
	if n == nil || err != nil && (!giveUp || !n.hasQuorum) {
		return false, err
	}
	c := &adoption{logEntries: l, newerSet: n, tx: s.db.Begin(), had: l.rec.SetVersion}
	for _, f := range []func(context.Context, *Store) error{c.take, c.leave} {
		if err := f(ctx, s); err != nil {
			return false, err
		}
	}
	c.addJournalEntry(s)
	c.tx.If(l.log.Unchanged(), l.asOf.Cluster.Unchanged())
	c.tx.Put(l.log.Key, l.rec)
	err = c.tx.Commit(ctx)
	if errors.Is(err, txn.ErrAgain) {
		err = fmt.Errorf("log %s: adopt set version %d from its replicas: %w", l.rec.Name, n.version, ErrConflict)
	}
	return err == nil, err
}

// adoption is the transaction that adopts a set.
type adoption struct {
	*logEntries
	*newerSet
	tx   *txn.Txn
	had  uint64 // the record's previous set version
	gone []schema.ReplicaRecord
}

// take changes the set in the record, and the bytes of its new members from quarantined to
// reserved.
func (c *adoption) take(ctx context.Context, s *Store) error {
	old := c.rec.Replicas
	next := make([]schema.ReplicaRecord, 0, len(old))
	for _, id := range c.members {
		if r := c.rec.Replica(id); r != nil && r.State != ReplicaLearner {
			next = append(next, schema.ReplicaRecord{ReplicaID: id, DaemonID: r.DaemonID, State: ReplicaPresent, JoinedSet: r.JoinedSet})
			continue
		}
		r := schema.ReplicaRecord{ReplicaID: id, DaemonID: c.at[id], State: ReplicaPresent, JoinedSet: c.version}
		if learner := c.rec.Replica(id); learner != nil {
			r.DaemonID = learner.DaemonID // its bytes are reserved already
			if err := s.endLearnerTask(ctx, c.tx, *learner, outcome{state: planner.Done}); err != nil {
				return err
			}
		} else if err := c.reserve(ctx, s, id, r.DaemonID); err != nil {
			return err
		}
		next = append(next, r)
	}
	for _, r := range old {
		switch {
		case slices.Contains(c.members, r.ReplicaID):
		case r.State == ReplicaLearner && slices.Contains(c.members, r.Replaces):
			next = append(next, r)
		default:
			c.gone = append(c.gone, r)
		}
	}
	c.rec.Replicas, c.rec.SetVersion = next, c.version
	return nil
}

// reserve reserves the bytes of a replica on its daemon. The bytes of a condemned replica are
// reserved already.
func (c *adoption) reserve(ctx context.Context, s *Store, replicaID, daemonID string) error {
	if slices.Contains(c.missing, replicaID) {
		return nil
	}
	daemon := txn.Raw(schema.PrefixDaemons + daemonID)
	live := txn.Raw(schema.PrefixLive + daemonID)
	space := txn.At[schema.SpaceRecord](schema.PrefixSpace + daemonID)
	condemned := txn.Raw(schema.CondemnedKey(daemonID, replicaID))
	if _, err := s.db.Load(ctx, daemon, live, space, condemned); err != nil {
		return err
	}
	if !daemon.Exists() || !live.Exists() || !space.Exists() {
		return fmt.Errorf("log %s: daemon %s with replica %s went down meanwhile: %w", c.rec.Name, daemonID, replicaID, ErrConflict)
	}
	c.tx.If(daemon.Unchanged(), live.Unchanged(), space.Unchanged())
	if condemned.Exists() {
		c.tx.Delete(condemned.Key)
	} else {
		space.Rec.ReservedBytes += c.rec.ReplicaBytes
		c.tx.Put(space.Key, space.Rec)
	}
	return c.release(daemon.Entry, live.Entry, replicaID)
}

// release removes a replica from quarantine: in the records at once, and on the daemon when it
// registers again.
func (c *adoption) release(daemon, live etcd.Entry, replicaID string) error {
	rec, err := txn.Decode[schema.DaemonRecord](daemon)
	if err != nil {
		return err
	}
	if i := slices.Index(rec.Quarantined, replicaID); i >= 0 {
		rec.Quarantined = slices.Delete(rec.Quarantined, i, i+1)
		rec.QuarantinedBytes = max(0, rec.QuarantinedBytes-c.rec.ReplicaBytes)
	}
	liveRec, err := txn.Decode[schema.LiveRecord](live)
	if err != nil {
		return err
	}
	// The view may have shown an older report than this one.
	if !slices.ContainsFunc(liveRec.Replicas, func(r ReplicaSummary) bool {
		return r.ReplicaID == replicaID && r.LogID == c.id && r.Bytes == c.rec.ReplicaBytes
	}) {
		return fmt.Errorf("log %s: replica %s is no longer on its daemon: %w", c.rec.Name, replicaID, ErrConflict)
	}
	liveRec.Outdated = true
	c.tx.Put(daemon.Key, rec)
	c.tx.Put(live.Key, liveRec, clientv3.WithLease(live.Lease))
	return nil
}

// leave condemns the replicas that are not in the newer set.
func (c *adoption) leave(ctx context.Context, s *Store) error {
	if err := s.condemn(ctx, c.tx, c.logEntries, c.gone...); err != nil {
		return err
	}
	for _, r := range c.gone {
		if err := s.endLearnerTask(ctx, c.tx, r, outcome{planner.Cancelled, "the replica that it was to replace is not in the log's newer set"}); err != nil {
			return err
		}
	}
	return nil
}

// addJournalEntry adds the journal entry.
func (c *adoption) addJournalEntry(s *Store) {
	var came, went []string
	for _, id := range slices.Sorted(slices.Values(c.members)) {
		if d := c.at[id]; d != "" {
			came = append(came, id+" on "+d)
		}
	}
	for _, r := range c.gone {
		went = append(went, r.ReplicaID+" on "+r.DaemonID)
	}
	c.tx.Journal(s.entryOfLog(c.logEntries, JournalEntry{Kind: JournalSetAdopted, Detail: fmt.Sprintf(
		"the record had set version %d, but the replicas' seals name version %d; added: %s; removed: %s",
		c.had, c.version, listNames(came), listNames(went))}))
}

// againAfter returns the error after an adoption. Unless the adoption has failed for good, the
// caller has to read again.
func againAfter(err error) error {
	if err == nil || errors.Is(err, ErrConflict) {
		return txn.ErrAgain
	}
	return err
}
