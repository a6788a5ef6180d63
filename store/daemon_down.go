package store

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// markDown stores down_since in the records of daemons whose lease has expired, so that it survives
// a restart of this server. The daemon is shown as down before that.
func (l *leader) markDown(ctx context.Context) {
	for _, m := range l.s.view.unmarked() {
		if err := l.mark(ctx, m); err != nil && ctx.Err() == nil {
			l.s.log.Debug("down_since was not recorded; retrying",
				"daemon", m.id, "error", err)
		}
	}
}

type downMark struct {
	id       string
	rec      schema.DaemonRecord
	mod      int64
	since    time.Time
	lastSeen time.Time
}

func (v *View) unmarked() []downMark {
	v.core.RLock()
	defer v.core.RUnlock()
	var marks []downMark
	for _, id := range slices.Sorted(maps.Keys(v.t.unmarked)) {
		d := v.t.Daemons[id]
		since := d.DownAt
		if since.IsZero() {
			since = time.Now()
		}
		marks = append(marks, downMark{
			id: id, rec: *d.Rec, mod: d.RecMod, since: since.UTC(),
			lastSeen: v.t.daemon(id, d).LastSeen,
		})
	}
	return marks
}

func (l *leader) mark(ctx context.Context, m downMark) error {
	tx := l.begin()
	key := schema.PrefixDaemons + m.id
	m.rec.DownSince, m.rec.LastSeen = m.since, m.lastSeen
	tx.If(txn.HasRevision(key, m.mod), txn.Absent(schema.PrefixLive+m.id))
	tx.Put(key, m.rec)
	return tx.Try(ctx)
}

// tryGiveUp deletes a daemon that will never return. Its replicas remain in their logs' records, as
// unknown, until they are replaced: no log is opened on the assumption that they are lost. Its
// reserved and condemned bytes are forgotten. A record remains, which refuses the daemon if it
// returns after all.
func (s *Store) tryGiveUp(ctx context.Context, tx *txn.Txn, id string, g *GiveUp) error {
	d, err := s.readDaemon(ctx, id, g.IfMatch)
	if err != nil {
		return err
	}
	if d.live.Exists() {
		return &DaemonError{
			DaemonID: id, Detail: "it is up, so it is not lost; drain it, or stop it first", Err: ErrDaemonBusy,
		}
	}
	if err := s.copies.DeleteDisk(ctx, tx, id, g, d.asOf.Revision); err != nil {
		return err
	}
	logs, last := s.view.logsAffectedBy(id)
	if len(last) > 0 {
		return &DaemonError{DaemonID: id, Err: ErrLastCopies, Detail: fmt.Sprintf(
			"without it, too few complete replicas remain of %s; start other daemons again, or first delete these, or recover them "+
				"(`graven volume recover NAME`, `graven log recover NAME`)", refuse.ListNames(last))}
	}
	tx.Journal(JournalEntry{
		Kind: JournalDaemonLost, DaemonID: id,
		Detail: fmt.Sprintf("daemon %s with pool %s was removed as lost, with its replicas of %s: %s", id,
			d.daemon.Rec.PoolID, words.Count(uint64(len(logs)), "log"), refuse.ListNames(logs)),
	})
	tx.If(d.daemon.Unchanged(), d.live.Unchanged())
	tx.Delete(d.daemon.Key)
	tx.Delete(d.space.Key)
	tx.Delete(schema.PrefixMaintenance + id)
	tx.DeleteBelow(schema.PrefixCondemned + id + "/")
	tx.Put(schema.PrefixGone+id, schema.GoneRecord{
		Header: schema.NewHeader(), At: time.Now().UTC(), PoolID: d.daemon.Rec.PoolID, Lost: true,
	})
	return tx.Commit(ctx)
}

// logsAffectedBy returns the names of the logs that have a replica on the daemon, and of the logs or
// volumes that have too few complete replicas without it.
func (v *View) logsAffectedBy(id string) (logs, last []string) {
	v.core.RLock()
	defer v.core.RUnlock()
	d := v.t.Daemons[id]
	if d == nil {
		return nil, nil
	}
	for _, logID := range d.Replicas {
		l := v.t.Logs[logID]
		logs = append(logs, l.Rec.Name)
		if v.t.opened(l.Rec) && v.t.completeReplicas(l, id) < l.Rec.OpenQuorum() {
			title := l.Rec.Name
			if id := view.VolumeOfLogName(title); v.t.Volumes[id] != nil {
				title = v.t.copies.TitleOfVolume(id)
			}
			last = append(last, title)
		}
	}
	slices.Sort(logs)
	slices.Sort(last)
	return logs, last
}

// refuseLostDaemon refuses a daemon that was removed as lost. The pool that it had is refused for
// ever. Another pool is refused while logs still name replicas on the daemon, because these would
// be looked for in the new pool.
func (s *Store) refuseLostDaemon(gone etcd.Entry, r *RegisterRequest) error {
	if !gone.Exists() {
		return nil
	}
	rec, err := txn.Decode[schema.GoneRecord](gone)
	if err != nil || !rec.Lost {
		return err
	}
	refuse := func(format string, args ...any) error {
		return &DaemonError{DaemonID: r.DaemonID, Err: ErrGone, Detail: fmt.Sprintf(format, args...)}
	}
	if rec.PoolID == r.PoolID {
		return refuse("it was removed as lost at %s; its pool keeps its data (see `graven pool`); use a new folder and another daemon ID",
			rec.At.Format(time.RFC3339))
	}
	s.view.core.RLock()
	defer s.view.core.RUnlock()
	if d := s.view.t.Daemons[r.DaemonID]; d != nil && len(d.Replicas) > 0 {
		return refuse("it was removed as lost, and %d of its replicas have not been replaced yet; "+
			"wait until they are, or use another ID", len(d.Replicas))
	}
	return nil
}
