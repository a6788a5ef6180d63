package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/store/internal/rollback"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/test/await"
)

// runningServer returns the keys of a server that has announced a level.
func runningServer(name string, level int) []clientv3.Op {
	return []clientv3.Op{
		txn.Put(schema.PrefixServers+name, schema.ServerRecord{Header: schema.NewHeader(), Level: level}),
		clientv3.OpPut(schema.KeyElection+"/"+name, name),
	}
}

func stoppedServer(name string) []clientv3.Op {
	return []clientv3.Op{
		clientv3.OpDelete(schema.PrefixServers + name), clientv3.OpDelete(schema.KeyElection + "/" + name),
	}
}

// Each stored version is raised, at a start and after a restore, and only the restore begins a cluster generation.
func TestClusterRecordIsRaised(t *testing.T) {
	t.Parallel()
	e := own(t, t.TempDir())
	s := startOwn(t, e, Options{})
	check(t, equal("a new cluster's version", recordedCluster(t, s).V, schema.ClusterVersion))
	for stored := schema.Version; stored <= schema.RaisedClusterVersion; stored++ {
		before, want := recordedCluster(t, s), max(stored, schema.ClusterVersion)
		rewriteCluster(t, s, func(r *schema.ClusterRecord) { r.V = stored })
		_, stop, err := start(e, Options{AllowDowngrade: stored%2 == 0})
		check(t, err)
		stop()
		got, err := e.Client.Get(t.Context(), schema.KeyCluster) // a read through s would raise it, too
		check(t, err)
		before.V = want
		check(t, equal("the record after a start", string(got.Kvs[0].Value), schema.Encode(before)))

		rewriteCluster(t, s, func(r *schema.ClusterRecord) { r.V, r.EtcdID = stored, "another" })
		check(t, loaded(s.rollback.ReloadIdentity(t.Context(), rollback.NewGeneration{})))
		after := recordedCluster(t, s)
		check(t, equal("the version after a restore", after.V, want),
			equal("the generation", after.Generation, before.Generation+1))
	}
	later := schema.ClusterRecord{Header: schema.Header{V: schema.RaisedClusterVersion + 1}}
	if _, err := schema.Decode[schema.ClusterRecord](schema.KeyCluster, []byte(schema.Encode(later))); err == nil {
		t.Error("the record of a later release was read")
	}
}

func TestWhichProgramsHoldUpAStart(t *testing.T) {
	t.Parallel()
	const old, predecessor, downgrading = release.PredecessorLevel - 1, release.PredecessorLevel, 2
	for name, c := range map[string]struct {
		stored, server int // the version of the cluster's record, and the level of a running server, or 0
		agent          string
		isUp           bool
		gateway        int
		want           string
	}{
		"an old server":                      {4, old, "0.12.0", true, 3, "server h1"},
		"an old server that has stopped":     {5, old, "0.11.0", true, 2, ""},
		"the predecessor":                    {4, predecessor, "0.12.0+9.gabcdef0", true, 3, ""},
		"a server with --allow-downgrade":    {1, downgrading, "0.12.0", true, 3, "server h1"},
		"such a server after the raise":      {5, downgrading, "0.12.0", true, 3, "server h1"},
		"an old agent":                       {5, predecessor, "0.11.0+9.gabcdef0", true, 3, "agent d1"},
		"an old agent that is down":          {4, predecessor, "0.11.0", false, 3, ""},
		"a user's daemon":                    {4, predecessor, "v0.1.0", true, 3, ""},
		"an old gateway":                     {4, predecessor, "0.12.0", true, 2, "the gateway of volume v1"},
		"remains in stored data":             {4, 0, "0.11.0", true, 2, ""},
		"old programs beside this release's": {5, view.ServerLevel, "0.11.0", true, 2, ""},
	} {
		all := newTables()
		all.clusterSchema = c.stored
		if c.server != 0 {
			all.Servers["1"], all.Candidates[schema.KeyElection+"/1"] = c.server, view.Candidate{Name: "h1"}
		}
		all.Daemons["d1"] = &view.DaemonRow{Rec: &schema.DaemonRecord{Version: c.agent}}
		if c.isUp {
			all.Daemons["d1"].Live = &view.LiveRow{}
		}
		all.Volumes["v"] = &view.VolumeRow{Rec: &schema.VolumeRecord{Name: "v1", LogID: "l"}}
		all.Logs["l"] = &view.LogRow{Rec: &schema.LogRecord{WriterLevel: c.gateway}, Writer: &view.WriterRow{}}
		check(t, equal(name, strings.Join(all.tooOld(), ", "), c.want))
	}
}

// A server writes nothing while an old server works. An old server that starts after the raise never leads.
func TestServerWaitsForOldServers(t *testing.T) {
	t.Parallel()
	e := own(t, t.TempDir())
	s, err := New(e.Client, Options{Lease: e.Lease, Logger: quiet(), ServerName: "new"})
	check(t, err)
	const id = "5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11"
	old := runningServer("old", release.PredecessorLevel-1)
	cluster := schema.ClusterRecord{Header: schema.Header{V: 4}, ClusterID: id}
	putAll(t, s, append(old, txn.Put(schema.KeyCluster, cluster))...)
	before := etcdRevision(t, s)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- s.Run(ctx) }()
	defer func() { cancel(); check(t, <-done) }()

	await.Until(t, "the server names the old one", func() bool {
		return strings.Contains(fmt.Sprint(s.Ready()), "first upgrade server old to "+release.Oldest)
	})
	check(t, answered(s.View().Filled(), ErrUnavailable), answered(s.Ready(), ErrOldPrograms))
	check(t, equal("etcd's revision", etcdRevision(t, s), before), equal("the cluster's ID", s.ClusterID(), id))
	putAll(t, s, stoppedServer("old")...)
	check(t, s.WaitReady(ctx), equal("version", recordedCluster(t, s).V, schema.ClusterVersion))

	putAll(t, s, append(old, runningServer("predecessor", release.PredecessorLevel)...)...)
	stands := func(name string) bool {
		got, err := e.Client.Get(ctx, schema.KeyElection+"/"+name)
		return err != nil || got.Count > 0
	}
	await.Until(t, "the old server has left the election", func() bool { return !stands("old") })
	check(t, s.Ready(), equal("the predecessor stands for election", stands("predecessor"), true))
}

// useRelease makes a transaction that needs this release for two features.
func useRelease(ctx context.Context, s *Store) error {
	return s.db.Run(ctx, "use", func(ctx context.Context, tx *txn.Txn) error {
		use := s.view.core.UseRelease
		if err := errors.Join(use(ctx, s.db, tx, "one"), use(ctx, s.db, tx, "two")); err != nil {
			return err
		}
		return tx.Commit(ctx)
	})
}

// The first use of this release waits for all servers and agents, and for the end of --allow-downgrade.
func TestUseRelease(t *testing.T) {
	t.Parallel()
	e, ctx := own(t, t.TempDir()), t.Context()
	s := startOwn(t, e, Options{})
	isWithheld := func() error {
		return errors.Join(answered(useRelease(ctx, s), ErrNotUpgraded),
			equal("version", recordedCluster(t, s).V, schema.ClusterVersion))
	}
	putAll(t, s, runningServer("h2", release.PredecessorLevel)...)
	check(t, isWithheld())
	putAll(t, s, stoppedServer("h2")...)

	const agent = schema.PrefixDaemons + "d1"
	putAll(t, s, txn.Put(agent, schema.DaemonRecord{Header: schema.NewHeader(), Version: "0.12.0+1.gabcdef0"}))
	check(t, isWithheld())
	putAll(t, s, clientv3.OpDelete(agent))

	other, stop, err := start(e, Options{AllowDowngrade: true})
	check(t, err, answered(useRelease(ctx, other), ErrNotUpgraded))
	knowingServers(t, s, 2)
	check(t, isWithheld())
	stop()
	check(t, useRelease(ctx, s), equal("version", recordedCluster(t, s).V, schema.RaisedClusterVersion))
	putAll(t, s, runningServer("h2", release.PredecessorLevel)...)
	check(t, useRelease(ctx, s))
}

func schemaRaces() []race {
	return []race{
		{"raise", "a new generation", schema.TableCluster, func(t *testing.T, p *plan) error {
			edge, other := jobPair(t)
			p.at = schema.TableCluster
			p.before = func() error {
				return loaded(other.rollback.LoadIdentity(t.Context(), rollback.NewGeneration{Least: 1}))
			}
			err := useRelease(p.in(t.Context()), edge)
			return errors.Join(err, equal("life", recordedCluster(t, other).Generation, 1))
		}},
		{"raise", "the predecessor starts", schema.TableServers, func(t *testing.T, p *plan) error {
			edge, other := jobPair(t)
			p.at = schema.TableCluster
			p.before = func() error {
				putAll(t, other, runningServer("h2", release.PredecessorLevel)...)
				return nil
			}
			return answered(useRelease(p.in(t.Context()), edge), ErrNotUpgraded)
		}},
	}
}

func lostOfSchema() []lostAnswer {
	stage := func(t *testing.T, s *Store) (lostCall, func() error) {
		before := versionOf(t, s, schema.KeyCluster)
		return func(ctx context.Context, s *Store) (any, error) { return nil, useRelease(ctx, s) }, func() error {
			return errors.Join(equal("version", recordedCluster(t, s).V, schema.RaisedClusterVersion),
				equal("writes", versionOf(t, s, schema.KeyCluster), before+1))
		}
	}
	return []lostAnswer{{action: "raise", servers: jobPair, stage: stage}}
}
