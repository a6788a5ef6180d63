package view

import (
	"context"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// A server of the previous release drops the members that it does not know when it rewrites a record. So the
// transaction that first writes such a member also raises the version of the cluster's record, which every server reads
// with each request: those servers stop. Both are one transaction, so a backup of etcd has both changes or neither.

// ServerLevel is what a server of this release announces, unless it has --allow-downgrade.
const ServerLevel = 8

// LevelOf returns the level that the server with a key in the election has announced, or 0.
func (t *Tables) LevelOf(electionKey string) int {
	return t.Servers[strings.TrimPrefix(electionKey, schema.KeyElection+"/")]
}

// UseRelease lets a transaction write what the previous release does not understand. The first use needs this release
// on all servers and agents, and rules out a downgrade. So call it only if the request uses a new feature, which the
// error names. It knows nothing of gateways.
//
// Errors: ErrNotUpgraded; ErrUnavailable.
func (v *View) UseRelease(ctx context.Context, db *txn.DB, tx *txn.Txn, feature string) error {
	at, err := db.Load(ctx)
	if err != nil {
		return err
	}
	rec, err := txn.Decode[schema.ClusterRecord](at.Cluster)
	if err != nil {
		return err
	}
	tx.If(at.Cluster.Unchanged())
	if rec.V >= schema.RaisedClusterVersion {
		return nil
	}

	if err := v.WaitRevision(ctx, at.Revision); err != nil {
		return err
	}
	if names := v.notUpgraded(); len(names) > 0 {
		return refuse.As(refuse.ErrNotUpgraded, "%s needs %s or later on all API servers and agents, "+
			"without --allow-downgrade: first upgrade %s", feature, release.Raising, words.List(names))
	}
	rec.V = schema.RaisedClusterVersion
	tx.If(txn.NothingNewer(schema.PrefixServers, at.Revision))
	tx.RaiseCluster(rec)
	return nil
}

// notUpgraded names the servers and the agents that lack this release. An agent that is down counts, since it may
// return.
func (v *View) notUpgraded() (names []string) {
	v.RLock()
	defer v.RUnlock()
	for key, c := range v.Tables.Candidates {
		if v.Tables.LevelOf(key) < ServerLevel {
			names = append(names, "server "+c.Name)
		}
	}
	isStarting := v.Downgrade
	for _, level := range v.Tables.Servers {
		isStarting = isStarting || level < ServerLevel
	}
	if isStarting && len(names) == 0 {
		names = append(names, "the server that is starting")
	}
	for id, d := range v.Tables.Daemons {
		if d.Rec != nil && release.IsBefore(d.Rec.Version, release.Raising) {
			names = append(names, "agent "+id)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
