package store

import (
	"context"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// This release runs beside its predecessor, and beside nothing older. Three steps keep older programs out:
//
//  1. A starting server waits while such programs work in the cluster. Until then it neither writes nor answers, so a
//     skipped release costs one server, and the operator can still install the predecessor.
//  2. It raises the cluster's record to schema.ClusterVersion, which older servers can't read; see
//     rollback.Detector.LoadCluster. It does so again after etcd was restored to an earlier time.
//  3. Package server refuses the requests of older agents, gateways and commands.

// admitEvery is how often a starting server checks whether it still has to wait.
const admitEvery = 10 * time.Millisecond

// announce publishes this server's level for the duration of the lease.
func (s *Store) announce(ctx context.Context, lease clientv3.LeaseID) error {
	rec := schema.ServerRecord{Header: schema.NewHeader(), Level: view.ServerLevel}
	if s.opts.AllowDowngrade { // so that the other servers withhold the raise, too
		rec.Level = release.PredecessorLevel
	}
	_, err := s.client.Do(ctx,
		txn.Put(fmt.Sprintf("%s%x", schema.PrefixServers, int64(lease)), rec, clientv3.WithLease(lease)))
	return err
}

// awaitAdmission returns when this server may take part in the cluster, or when ctx ends.
func (s *Store) awaitAdmission(ctx context.Context) error {
	if err := s.view.WaitRevision(ctx, 1); err != nil {
		return ctx.Err()
	}
	for said := ""; ; {
		err := s.view.Filled()
		if err == nil {
			return nil
		}
		if err.Error() != said {
			said = err.Error()
			s.log.Error("this server waits, and changes nothing", "error", err)
		}
		if err := wait.Sleep(ctx, admitEvery); err != nil {
			return err
		}
	}
}

// admit returns an error while this server has to wait. Once it has returned nil, it always does.
func (v *View) admit() error {
	if v.isAdmitted.Load() {
		return nil
	}
	v.core.RLock()
	names := v.t.tooOld()
	v.core.RUnlock()
	if len(names) > 0 {
		return refuse.As(ErrOldPrograms, "this server does not run beside programs older than %s: "+
			"first upgrade %s to %[1]s, without --allow-downgrade", release.Oldest, words.List(names))
	}
	v.isAdmitted.Store(true)
	return nil
}

// tooOld names the programs older than release.Oldest that work in the cluster. They count only while a server of an
// earlier release serves them. Otherwise a wait would leave the cluster without servers, and their records may be mere
// remains in a backup. The remains of a server expire with its lease.
func (t *tables) tooOld() (names []string) {
	isServed := false
	for key, c := range t.Candidates {
		level := t.LevelOf(key)
		switch {
		case !release.IsTooOldServer(level):
			isServed = isServed || level < view.ServerLevel
		// After the raise, an old server has stopped. But one of the predecessor with --allow-downgrade would work on,
		// and would not stand for election again once it is dismissed.
		case t.clusterSchema < schema.ClusterVersion, level == release.DowngradingLevel:
			isServed, names = true, append(names, "server "+c.Name)
		}
	}
	if !isServed {
		return nil
	}
	for id, d := range t.Daemons {
		if d.Rec != nil && d.Live != nil && release.IsTooOldAgent(d.Rec.Version) {
			names = append(names, "agent "+id)
		}
	}
	for id, v := range t.Volumes {
		if t.hasOldGateway(id) {
			names = append(names, "the gateway of volume "+v.Rec.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (t *tables) hasOldGateway(volumeID string) bool {
	l := t.VolumeLog(volumeID)
	return l != nil && l.Writer != nil && l.Rec.WriterLevel > 0 && l.Rec.WriterLevel < release.ClientLevel
}

// HasOldGateway reports whether a gateway that is older than release.Oldest still serves a volume. It has opened the
// volume through a server of an earlier release, and loses each replica whose agent is upgraded.
func (v *View) HasOldGateway(volumeID string) bool {
	v.core.RLock()
	defer v.core.RUnlock()
	return v.t.hasOldGateway(volumeID)
}

// dismissOldServers removes the servers that are too old from the leader election. Such a server can't read the
// cluster's record, but stands for election nevertheless, and as the leader it would hold up all repairs.
func (s *Store) dismissOldServers(ctx context.Context) {
	if s.rollback.Known() == nil { // the record may not be raised yet
		return
	}
	names := map[string]string{}
	s.view.core.RLock()
	for key, c := range s.view.t.Candidates {
		if release.IsTooOldServer(s.view.t.LevelOf(key)) {
			names[key] = c.Name
		}
	}
	s.view.core.RUnlock()
	for key, name := range names {
		tx := s.db.Begin()
		tx.Delete(key)
		if tx.Commit(ctx) == nil { // otherwise the next check repeats it
			s.log.Warn("an API server is too old for this cluster, and takes no part in its election: "+
				"upgrade it, or start it without --allow-downgrade",
				"server", name, "oldest", release.Oldest)
		}
	}
}

// DaemonVersion returns the version with which an incarnation of a daemon has registered, or "".
func (v *View) DaemonVersion(id string, incarnation uint64) string {
	v.core.RLock()
	defer v.core.RUnlock()
	if d := v.t.Daemons[id]; d != nil && d.Rec != nil && d.Rec.Incarnation == incarnation {
		return d.Rec.Version
	}
	return ""
}
