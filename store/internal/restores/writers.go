package restores

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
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
func (t *Table) unknownWriter(rec *schema.LogRecord) (f writerSearch) {
	if rec.Generation >= t.Generation {
		return f
	}
	unreported := 0
	for _, r := range rec.Replicas {
		switch d := t.Daemons[r.DaemonID]; {
		case d == nil || d.Live == nil:
			unreported++
		case d.Live.Rec.Generation < t.Generation:
			unreported, f.pending = unreported+1, append(f.pending, r.DaemonID)
		default:
			if has := d.Live.Summaries[r.ReplicaID]; has != nil && has.Connected && has.Epoch > rec.Epoch {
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
func (t *Table) writerOfUnknownLog() (f writerSearch) {
	for _, id := range slices.Sorted(maps.Keys(t.Daemons)) {
		d := t.Daemons[id]
		if d.Live == nil || d.Rec == nil {
			continue
		}
		if d.Live.Rec.Generation < t.Generation {
			f.pending = append(f.pending, id)
			continue
		}
		for _, replicaID := range d.Rec.Quarantined {
			if has := d.Live.Summaries[replicaID]; has != nil && has.Connected && t.Logs[has.LogID] == nil &&
				cmp.Or(f.LogID, has.LogID) == has.LogID {
				f.UnknownWriter = UnknownWriter{has.LogID, has.Epoch, append(f.Daemons, id)}
			}
		}
	}
	return f
}

// UnknownWriters returns the unknown writers of the logs that etcd knows, sorted by log ID.
func (v *View) UnknownWriters() (all []UnknownWriter) {
	v.RLock()
	defer v.RUnlock()
	if v.t.Generation == 0 {
		return nil
	}
	for _, l := range v.t.Logs {
		if f := v.t.unknownWriter(l.Rec); len(f.Daemons) > 0 {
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
func (s *Service) refuseUnknownWriter(
	ctx context.Context, rev int64, search func(*Table) writerSearch, explain func(UnknownWriter) string,
) error {
	if err := s.view.WaitRevision(ctx, rev); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	for begun := time.Now(); ; {
		s.view.RLock()
		f := search(s.view.t)
		s.view.RUnlock()
		switch {
		case f.isClear():
			return nil
		case (len(f.Daemons) == 0 || time.Since(begun) < disconnectTime) && wait.Sleep(ctx, searchPoll) == nil:
		case len(f.Daemons) > 0:
			return f.inUse(explain(f.UnknownWriter))
		default:
			return f.inUse(fmt.Sprintf("etcd was restored, and the daemons %s have not yet reported which logs are "+
				"in use: try again in a few seconds", refuse.ListNames(f.pending)))
		}
	}
}

// inUse returns an InUseError with a text. It names a writer, since clients expect a writer with ErrLogInUse.
func (w *UnknownWriter) inUse(text string) error {
	const noID = "00000000-0000-0000-0000-000000000000"
	return refuse.As(&refuse.InUseError{LogID: w.LogID, Writer: schema.Writer{
		WriterID: noID,
		Name:     "a writer from before the restore of etcd", Epoch: max(1, w.Epoch),
	}}, "%s", text)
}

// CheckNoUnknownWriter returns ErrLogInUse if a log may have a writer that etcd does not know.
func (s *Service) CheckNoUnknownWriter(ctx context.Context, l *records.Log) error {
	if id := s.Rollback.Known(); id == nil || l.Rec.Generation >= id.Generation {
		return nil
	}
	return s.refuseUnknownWriter(ctx, l.AsOf.Revision, func(t *Table) writerSearch {
		return t.unknownWriter(&l.Rec)
	}, func(w UnknownWriter) string {
		return fmt.Sprintf("%s is in use by a writer that the restored etcd does not know, and that is connected to %s: stop that gateway or program",
			s.NameOf(l), strings.Join(w.Daemons, ", "))
	})
}

// NameOf returns the name of a log's volume, or else of the log.
func (s *Service) NameOf(l *records.Log) string {
	return cmp.Or(s.view.VolumeNameOf(l.ID, l.Rec.Name), l.Rec.Name)
}

// HasNoReplicas reports whether no daemon has reported a replica of a restored log. Daemons don't
// create such replicas, so an open could wait forever.
func (v *View) HasNoReplicas(rec *schema.LogRecord) bool {
	v.RLock()
	defer v.RUnlock()
	return rec.Generation < v.t.Generation && !slices.ContainsFunc(rec.Replicas, func(r schema.ReplicaRecord) bool {
		d := v.t.Daemons[r.DaemonID]
		return d != nil && d.Live != nil && d.Live.Rec.Generation == v.t.Generation &&
			d.Live.Summaries[r.ReplicaID] != nil
	})
}

// CheckNoUnknownLogInUse must pass before a volume gets a new log in place of a log that etcd has
// forgotten. A replica does not name its volume, so any such log may be the volume's.
func (s *Service) CheckNoUnknownLogInUse(ctx context.Context, volume string) error {
	ctx, cancel := s.DB.Deadline(ctx)
	defer cancel()
	_, rev, err := s.DB.Read(ctx)
	if err != nil {
		return err
	}
	return s.refuseUnknownWriter(ctx, rev, (*Table).writerOfUnknownLog, func(w UnknownWriter) string {
		return fmt.Sprintf("a gateway may still serve volume %s, and its writes would be lost: log %s, which is newer than etcd's backup, has a writer that is connected to %s. "+
			"Stop the gateways and writers of all volumes and logs that the cluster does not list", volume, w.LogID, strings.Join(w.Daemons, ", "))
	})
}
