package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// A restored etcd does not know the writers that opened their logs after the backup. These writers
// continue to append, and only the daemons see them.

// UnknownWriter is a writer that is connected to replicas, and that etcd has no record of.
type UnknownWriter struct {
	LogID   string
	Epoch   uint64
	Daemons []string
}

// writerSearch is what the daemons' reports say about unknown writers.
type writerSearch struct {
	UnknownWriter          // without daemons if none was found
	pending       []string // daemons that could have such a writer, and have not reported since the restore
}

func (f writerSearch) isClear() bool { return len(f.Daemons)+len(f.pending) == 0 }

// unknownWriter looks for a writer of a log in an epoch above the record's.
func (t *tables) unknownWriter(rec *schema.LogRecord) (f writerSearch) {
	if rec.Generation >= t.generation {
		return f
	}
	unreported := 0
	for _, r := range rec.Replicas {
		switch d := t.daemons[r.DaemonID]; {
		case d == nil || d.live == nil:
			unreported++
		case d.live.rec.Generation < t.generation:
			unreported, f.pending = unreported+1, append(f.pending, r.DaemonID)
		default:
			if has := d.live.summaries[r.ReplicaID]; has != nil && has.Connected && has.Epoch > rec.Epoch {
				f.UnknownWriter = UnknownWriter{has.LogID, has.Epoch, append(f.Daemons, r.DaemonID)}
			}
		}
	}
	if unreported < rec.AckQuorum {
		f.pending = nil
	}
	return f
}

// writerOfUnknownLog looks for a writer of a log that has no record. Such a writer can't come back
// once it has disconnected, because its replicas are quarantined.
func (t *tables) writerOfUnknownLog() (f writerSearch) {
	for _, id := range slices.Sorted(maps.Keys(t.daemons)) {
		d := t.daemons[id]
		if d.live == nil || d.rec == nil {
			continue
		}
		if d.live.rec.Generation < t.generation {
			f.pending = append(f.pending, id)
			continue
		}
		for _, replicaID := range d.rec.Quarantined {
			if has := d.live.summaries[replicaID]; has != nil && has.Connected && t.logs[has.LogID] == nil && cmp.Or(f.LogID, has.LogID) == has.LogID {
				f.UnknownWriter = UnknownWriter{has.LogID, has.Epoch, append(f.Daemons, id)}
			}
		}
	}
	return f
}

// UnknownWriters returns the unknown writers of the logs that etcd knows, sorted by log ID.
func (v *View) UnknownWriters() (all []UnknownWriter) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if v.t.generation == 0 {
		return nil
	}
	for _, l := range v.t.logs {
		if f := v.t.unknownWriter(l.rec); len(f.Daemons) > 0 {
			all = append(all, f.UnknownWriter)
		}
	}
	slices.SortFunc(all, func(a, b UnknownWriter) int { return cmp.Compare(a.LogID, b.LogID) })
	return all
}

const (
	// searchPoll is the pause between two looks at the daemons' reports.
	searchPoll = 50 * time.Millisecond
	// disconnectTime is how long daemons take to report that a writer has gone.
	disconnectTime = time.Second
)

// refuseUnknownWriter returns ErrLogInUse unless the search rules out a writer. Daemons report with
// their next heartbeat, so it waits for them for most of the call's time.
func (s *Store) refuseUnknownWriter(ctx context.Context, rev int64, search func(*tables) writerSearch, explain func(UnknownWriter) string) error {
	if err := s.view.WaitRevision(ctx, rev); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.opts.CallTimeout*3/4)
	defer cancel()
	for begun := time.Now(); ; {
		s.view.mu.RLock()
		f := search(s.view.t)
		s.view.mu.RUnlock()
		switch {
		case f.isClear():
			return nil
		case (len(f.Daemons) == 0 || time.Since(begun) < disconnectTime) && wait.Sleep(ctx, searchPoll) == nil:
		case len(f.Daemons) > 0:
			return f.inUse(explain(f.UnknownWriter))
		default:
			return f.inUse(fmt.Sprintf("etcd was restored, and the daemons %s have not yet reported which logs are in use: try again in a few seconds", listNames(f.pending)))
		}
	}
}

// inUse returns an InUseError with a text. It names a writer, since clients expect a writer with ErrLogInUse.
func (w *UnknownWriter) inUse(text string) error {
	const noID = "00000000-0000-0000-0000-000000000000"
	return &messageError{&InUseError{LogID: w.LogID, Writer: Writer{WriterID: noID, Name: "a writer from before the restore of etcd", Epoch: max(1, w.Epoch)}}, text}
}

// checkNoUnknownWriter returns ErrLogInUse if a log may have a writer that etcd does not know.
func (s *Store) checkNoUnknownWriter(ctx context.Context, l *logEntries) error {
	if id := s.knownIdentity(); id == nil || l.rec.Generation >= id.generation {
		return nil
	}
	return s.refuseUnknownWriter(ctx, l.asOf.Revision, func(t *tables) writerSearch { return t.unknownWriter(&l.rec) }, func(w UnknownWriter) string {
		return fmt.Sprintf("%s is in use by a writer that the restored etcd does not know, and that is connected to %s: stop that gateway or program",
			s.nameOf(l), strings.Join(w.Daemons, ", "))
	})
}

// spareUnknownWriter keeps commands and agents from fencing an unknown writer. The list of hosts
// decides about gateways. It also keeps them from waiting for a volume that is gone.
func (s *Store) spareUnknownWriter(ctx context.Context, o *opening, l *logEntries) error {
	if r := &o.req; r.Takeover || o.host != nil || !r.Volume && !r.Recovering {
		return nil
	}
	if err := s.checkNoUnknownWriter(ctx, l); err != nil || !o.req.Volume || o.mayRewrite() || !s.view.hasNoReplicas(&l.rec) {
		return err
	}
	return &messageError{ErrConflict, fmt.Sprintf("no daemon has reported a replica of %s since etcd was restored: start all agents; if it was deleted after etcd's backup, or never used, delete it", s.nameOf(l))}
}

// nameOf returns the name of a log's volume, or else of the log.
func (s *Store) nameOf(l *logEntries) string {
	return cmp.Or(s.view.volumeNameOf(l.id, l.rec.Name), l.rec.Name)
}

// hasNoReplicas reports whether no daemon has reported a replica of a restored log. Daemons don't
// create such replicas, so an open could wait forever.
func (v *View) hasNoReplicas(rec *schema.LogRecord) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return rec.Generation < v.t.generation && !slices.ContainsFunc(rec.Replicas, func(r schema.ReplicaRecord) bool {
		d := v.t.daemons[r.DaemonID]
		return d != nil && d.live != nil && d.live.rec.Generation == v.t.generation && d.live.summaries[r.ReplicaID] != nil
	})
}

// checkNoUnknownLogInUse must pass before a volume gets a new log in place of a log that etcd has
// forgotten. A replica does not name its volume, so any such log may be the volume's.
func (s *Store) checkNoUnknownLogInUse(ctx context.Context, volume string) error {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	_, rev, err := s.db.Read(ctx)
	if err != nil {
		return err
	}
	return s.refuseUnknownWriter(ctx, rev, (*tables).writerOfUnknownLog, func(w UnknownWriter) string {
		return fmt.Sprintf("a gateway may still serve volume %s, and its writes would be lost: log %s, which is newer than etcd's backup, has a writer that is connected to %s. "+
			"Stop the gateways and writers of all volumes and logs that the cluster does not list", volume, w.LogID, strings.Join(w.Daemons, ", "))
	})
}

// RegisterWriter records a writer that has opened its log after the backup from which etcd was
// restored. r is the request of that open. The writer's next Renew gives it a lease. The call
// changes nothing unless the writer's epoch is above the record's.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrEpochAhead unless the daemons report that epoch
// as the highest; ErrSetBehind; ErrConflict (retry); ErrUnavailable.
func (s *Store) RegisterWriter(ctx context.Context, w WriterRef, r OpenLogRequest) error {
	r.LeaseTTL = cmp.Or(r.LeaseTTL, s.opts.WriterTTL)
	if err := cmp.Or(r.check(), checkUUID("writer_id", w.WriterID)); err != nil {
		return err
	}
	return s.db.Run(ctx, "register the writer of log "+w.Log, func(ctx context.Context, tx *txn.Txn) error {
		l, err := s.readLog(ctx, w.Log)
		if err != nil {
			return err
		}
		if err := s.mayWrite(ctx, l, r.Recovering); err != nil || w.Epoch <= l.rec.LastEpoch() {
			return err
		}
		return s.tryRegisterWriter(ctx, tx, l, &w, &r)
	})
}

func (s *Store) tryRegisterWriter(ctx context.Context, tx *txn.Txn, l *logEntries, w *WriterRef, r *OpenLogRequest) error {
	id, err := s.identityIn(ctx, l.asOf)
	if err != nil {
		return err
	}
	// A later writer has fenced an open quorum, so one of the daemons that have reported knows of it.
	if p := s.view.promises(&l.rec, id.generation); p.epoch != w.Epoch || len(p.silent) >= l.rec.OpenQuorum() {
		return l.checkWriter(*w)
	}
	if adopted, err := s.adopt(ctx, l); adopted || err != nil {
		return againAfter(err)
	}
	rec := l.rec
	rec.EnterGeneration(id.generation)
	rec.Tenure = rec.Tenure.AfterRestore(rec.Epoch, w.Epoch)
	rec.Writer = &Writer{WriterID: w.WriterID, Name: r.Name, Host: r.Host, PID: r.PID, Identity: callerName(ctx), Epoch: w.Epoch, Recovering: r.Recovering, Since: time.Now().UTC()}
	rec.Writer.Role = r.Role
	rec.Epoch, rec.Nonce, rec.TTLSeconds, rec.ClientKey, rec.TakesJobs = w.Epoch, w.Nonce, int64(r.LeaseTTL/time.Second), r.ClientKey, r.TakesJobs
	rec.LostGateway, rec.Rewritten = nil, r.Rewrites
	tx.Journal(s.entryOfLog(&logEntries{id: l.id, rec: rec}, JournalEntry{
		Kind: JournalLogOpened, Detail: fmt.Sprintf("before etcd was restored, by %q, process %d on %s", r.Name, r.PID, r.Host),
	}))
	tx.If(l.log.Unchanged())
	tx.Put(l.log.Key, rec)
	tx.Delete(l.writer.Key)
	return tx.Commit(ctx)
}
