package restores

import (
	"context"
	"errors"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// After a rollback, a log's record may name an outdated replica set. The seals in the replicas name
// the newer set. Daemons report them when they register, which all do after a rollback. The first
// call that depends on the set then adopts the newer one into the record.

// maxAhead limits how many seals of one daemon are recorded, because etcd limits the size of a
// record. The next registration reports the others.
const maxAhead = 1024

// maxSetJump limits how far a seal's set version may exceed the record's. A higher version can't be
// the result of replacements, and would leave too few versions for later ones.
const maxSetJump = uint64(1) << 32

// namesNewerSet says whether the seal names a newer set than the record.
func namesNewerSet(s *schema.SealReport, rec *schema.LogRecord) bool {
	return s.SetVersion > rec.SetVersion && s.SetVersion-rec.SetVersion <= maxSetJump
}

// Ahead returns the seals that name a newer set than the log's record. Usually there are none.
func (t *Table) Ahead(inventory []schema.ReplicaSummary, seals []schema.SealReport) []schema.SealReport {
	logOf := make(map[string]string, len(inventory))
	for _, r := range inventory {
		logOf[r.ReplicaID] = r.LogID
	}
	var out []schema.SealReport
	for _, s := range seals {
		if l := t.Logs[logOf[s.ReplicaID]]; l != nil && namesNewerSet(&s, l.Rec) && len(out) < maxAhead {
			out = append(out, s)
		}
	}
	return out
}

// NewerSet is the newer set that seals name, and where its members are.
type NewerSet struct {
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
	seal    schema.SealReport
	trusted bool                // a replica that the record names reports it
	members map[string]struct{} // daemons that hold a member that reports it
}

// sightings calls see for each daemon that has registered in this cluster generation.
func (t *Table) sightings(generation uint64, see func(daemonID string, live *view.LiveRow)) {
	for id, d := range t.Daemons {
		if d.Rec != nil && d.Live != nil && d.Live.Rec.Generation == generation {
			see(id, d.Live)
		}
	}
}

// NewerSet returns the newest set that is confirmed, or nil if none is newer than the record's. A
// seal is accepted from the daemon that the record names for the replica. As all replicas may have
// been replaced, it is also accepted if an ack quorum of the members that it names report it, each
// on another daemon.
func (t *Table) NewerSet(logID string, rec *schema.LogRecord, generation uint64) (*NewerSet, error) {
	claims := make(map[string]*witness)
	t.sightings(generation, func(daemonID string, live *view.LiveRow) {
		for _, s := range live.Rec.Seals {
			r := live.Summaries[s.ReplicaID]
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
	n := &NewerSet{version: best.SetVersion, members: best.Set}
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
func newest(claims map[string]*witness, rec *schema.LogRecord) (*schema.SealReport, error) {
	var best *schema.SealReport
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
			"take its records from the replicas with `graven pool export`", rec.Name, refuse.ErrSetBehind,
			best.SetVersion)
	}
	return best, nil
}

// locate finds the members that are not in the record in the daemons' inventories. It returns an
// error if a member is missing or found more than once.
func (t *Table) locate(n *NewerSet, logID string, rec *schema.LogRecord, generation uint64) error {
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
				rec.Name, refuse.ErrSetBehind, other, id, n.version, daemonID)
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

func (n *NewerSet) lacks(rec *schema.LogRecord, id string, found []string) error {
	if len(found) > 1 {
		return fmt.Errorf("log %s: %w: replica %s of set version %d is reported by several daemons: %v; stop those whose pool is a copy",
			rec.Name, refuse.ErrSetBehind, id, n.version, found)
	}
	remedy := "start that replica's daemon"
	if view.VolumeOfLogName(rec.Name) != "" {
		if remedy += ", or if it is lost, run `graven volume recover NAME`"; !n.hasQuorum {
			remedy += " with --new-log"
		}
	}
	return fmt.Errorf("log %s: %w: its replicas name set version %d with replica %s, which no daemon has reported "+
		"since etcd was restored; %s", rec.Name, refuse.ErrSetBehind, n.version, id, remedy)
}

// holders returns the daemons that report the replica for this log and with this size.
func (t *Table) holders(logID, replicaID string, bytes int64, generation uint64) []string {
	var out []string
	t.sightings(generation, func(daemonID string, live *view.LiveRow) {
		if r := live.Summaries[replicaID]; r != nil && r.LogID == logID && r.Bytes == bytes {
			out = append(out, daemonID)
		}
	})
	slices.Sort(out)
	return out
}

// Adopt writes the newest set that the seals name into the log's record, if it is newer, and
// reports whether it did. Daemons whose replicas leave quarantine must register again.
//
// Errors: ErrSetBehind, if there is a newer set that can't be adopted; ErrConflict, if something
// changed meanwhile; ErrUnavailable.
func (s *Service) Adopt(ctx context.Context, l *records.Log) (bool, error) {
	return s.AdoptSet(ctx, l, false)
}

// AdoptSet is adopt. With giveUp, the members that no daemon reports count as lost if the log opens without them.
func (s *Service) AdoptSet(ctx context.Context, l *records.Log, giveUp bool) (bool, error) {
	ident, err := s.Rollback.IdentityIn(ctx, l.AsOf)
	if err != nil {
		return false, err
	}
	s.view.RLock()
	n, err := s.view.t.NewerSet(l.ID, &l.Rec, ident.Generation)
	s.view.RUnlock()
	if n == nil || err != nil && (!giveUp || !n.hasQuorum) {
		return false, err
	}
	c := &adoption{Log: l, NewerSet: n, tx: s.DB.Begin(), had: l.Rec.SetVersion}
	for _, f := range []func(context.Context, *Service) error{c.take, c.leave} {
		if err := f(ctx, s); err != nil {
			return false, err
		}
	}
	c.addJournalEntry(s)
	c.tx.If(l.Entry.Unchanged(), l.AsOf.Cluster.Unchanged())
	c.tx.Put(l.Entry.Key, l.Rec)
	err = c.tx.Commit(ctx)
	if errors.Is(err, txn.ErrAgain) {
		err = fmt.Errorf("log %s: adopt set version %d from its replicas: %w", l.Rec.Name, n.version,
			refuse.ErrConflict)
	}
	return err == nil, err
}

// adoption is the transaction that adopts a set.
type adoption struct {
	*records.Log
	*NewerSet
	tx   *txn.Txn
	had  uint64 // the record's previous set version
	gone []schema.ReplicaRecord
}

// take changes the set in the record, and the bytes of its new members from quarantined to
// reserved.
func (c *adoption) take(ctx context.Context, s *Service) error {
	old := c.Rec.Replicas
	next := make([]schema.ReplicaRecord, 0, len(old))
	for _, id := range c.members {
		if r := c.Rec.Replica(id); r != nil && r.State != schema.ReplicaLearner {
			next = append(next, schema.ReplicaRecord{
				ReplicaID: id, DaemonID: r.DaemonID, State: schema.ReplicaPresent, JoinedSet: r.JoinedSet,
			})
			continue
		}
		r := schema.ReplicaRecord{ReplicaID: id, DaemonID: c.at[id], State: schema.ReplicaPresent, JoinedSet: c.version}
		if learner := c.Rec.Replica(id); learner != nil {
			r.DaemonID = learner.DaemonID // its bytes are reserved already
			if err := s.EndLearnerTask(ctx, c.tx, *learner, records.Outcome{State: planner.Done}); err != nil {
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
		case r.State == schema.ReplicaLearner && slices.Contains(c.members, r.Replaces):
			next = append(next, r)
		default:
			c.gone = append(c.gone, r)
		}
	}
	c.Rec.Replicas, c.Rec.SetVersion = next, c.version
	return nil
}

// reserve reserves the bytes of a replica on its daemon. The bytes of a condemned replica are
// reserved already.
func (c *adoption) reserve(ctx context.Context, s *Service, replicaID, daemonID string) error {
	if slices.Contains(c.missing, replicaID) {
		return nil
	}
	daemon := txn.Raw(schema.PrefixDaemons + daemonID)
	live := txn.Raw(schema.PrefixLive + daemonID)
	space := txn.At[schema.SpaceRecord](schema.PrefixSpace + daemonID)
	condemned := txn.Raw(schema.CondemnedKey(daemonID, replicaID))
	if _, err := s.DB.Load(ctx, daemon, live, space, condemned); err != nil {
		return err
	}
	if !daemon.Exists() || !live.Exists() || !space.Exists() {
		return fmt.Errorf("log %s: daemon %s with replica %s went down meanwhile: %w", c.Rec.Name, daemonID, replicaID,
			refuse.ErrConflict)
	}
	c.tx.If(daemon.Unchanged(), live.Unchanged(), space.Unchanged())
	if condemned.Exists() {
		c.tx.Delete(condemned.Key)
	} else {
		space.Rec.ReservedBytes += c.Rec.ReplicaBytes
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
		rec.QuarantinedBytes = max(0, rec.QuarantinedBytes-c.Rec.ReplicaBytes)
	}
	liveRec, err := txn.Decode[schema.LiveRecord](live)
	if err != nil {
		return err
	}
	// The view may have shown an older report than this one.
	if !slices.ContainsFunc(liveRec.Replicas, func(r schema.ReplicaSummary) bool {
		return r.ReplicaID == replicaID && r.LogID == c.ID && r.Bytes == c.Rec.ReplicaBytes
	}) {
		return fmt.Errorf("log %s: replica %s is no longer on its daemon: %w", c.Rec.Name, replicaID,
			refuse.ErrConflict)
	}
	liveRec.Outdated = true
	c.tx.Put(daemon.Key, rec)
	c.tx.Put(live.Key, liveRec, clientv3.WithLease(live.Lease))
	return nil
}

// leave condemns the replicas that are not in the newer set.
func (c *adoption) leave(ctx context.Context, s *Service) error {
	if err := s.Condemn(ctx, c.tx, c.Log, c.gone...); err != nil {
		return err
	}
	for _, r := range c.gone {
		if err := s.EndLearnerTask(ctx, c.tx, r, records.Outcome{
			State: planner.Cancelled,
			Why:   "the replica that it was to replace is not in the log's newer set",
		}); err != nil {
			return err
		}
	}
	return nil
}

// addJournalEntry adds the journal entry.
func (c *adoption) addJournalEntry(s *Service) {
	var came, went []string
	for _, id := range slices.Sorted(slices.Values(c.members)) {
		if d := c.at[id]; d != "" {
			came = append(came, id+" on "+d)
		}
	}
	for _, r := range c.gone {
		went = append(went, r.ReplicaID+" on "+r.DaemonID)
	}
	c.tx.Journal(s.EntryOfLog(c.Log, schema.JournalEntry{Kind: schema.JournalSetAdopted, Detail: fmt.Sprintf(
		"the record had set version %d, but the replicas' seals name version %d; added: %s; removed: %s",
		c.had, c.version, refuse.ListNames(came), refuse.ListNames(went))}))
}

// AgainAfter returns the error after an adoption. Unless the adoption has failed for good, the
// caller has to read again.
func AgainAfter(err error) error {
	if err == nil || errors.Is(err, refuse.ErrConflict) {
		return txn.ErrAgain
	}
	return err
}
