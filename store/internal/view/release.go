package view

import (
	"context"
	"slices"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// An older server drops the members that it does not know when it rewrites a record. So the transaction that first
// writes such a member also raises the version of the cluster's record, which every server reads with each request:
// older servers stop. Both are one transaction, so a backup of etcd contains both changes or neither.

// Release is the gate for all features of one release.
type Release struct {
	Level   Level
	version int // of the cluster's record
}

// Release11 returns the gate of 0.11.0.
func Release11() Release { return Release{Level: 6, version: schema.Release11Version} }

// Release12 returns the gate of 0.12.0.
func Release12() Release { return Release{Level: 7, version: schema.Release12Version} }

// IsAbove reports whether a daemon, which may be nil, has registered with an earlier release.
func (r Release) IsAbove(d *DaemonRow) bool {
	return d != nil && d.Rec != nil && release.IsBefore(d.Rec.Version, firstRelease(r.Level))
}

// UseRelease lets a transaction write what only a release and its successors understand. The first use needs that
// release on all servers and agents, and rules out a downgrade. So call it only if the request uses a new feature,
// which the error names. Gateways have gates of their own.
//
// Errors: ErrOlderServers, also for older agents; ErrUnavailable.
func (v *View) UseRelease(ctx context.Context, db *txn.DB, tx *txn.Txn, r Release, feature string) error {
	at, err := db.Load(ctx)
	if err != nil {
		return err
	}
	rec, err := txn.Decode[schema.ClusterRecord](at.Cluster)
	if err != nil {
		return err
	}
	tx.If(at.Cluster.Unchanged())
	if rec.V >= r.version {
		return nil
	}

	if err := v.WaitRevision(ctx, at.Revision); err != nil {
		return err
	}
	if older := v.lacking(r); len(older) > 0 {
		return refuse.As(refuse.ErrOlderServers, "%s needs %s or later on all API servers and agents, "+
			"without --allow-downgrade: first upgrade %s", feature, firstRelease(r.Level), words.List(older))
	}
	rec.V = r.version
	tx.If(txn.NothingNewer(schema.PrefixServers, at.Revision))
	tx.RaiseCluster(rec)
	return nil
}

// lacking names the servers and the agents that lack a release. An agent that is down counts, since it may return.
func (v *View) lacking(r Release) (names []string) {
	v.RLock()
	defer v.RUnlock()
	for _, name := range v.Tables.ServersBelow(r.Level) {
		names = append(names, "server "+name)
	}
	if len(names) == 0 && (v.Downgrade || v.Tables.LowestLevel() < r.Level) {
		names = append(names, "the server that is starting")
	}
	for id, d := range v.Tables.Daemons {
		if r.IsAbove(d) {
			names = append(names, "agent "+id)
		}
	}
	slices.Sort(names)
	return names
}
