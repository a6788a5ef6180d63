package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/store/history"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/planner"
)

// Store reads and changes the control plane's state in etcd. Create it with New; Run must be
// running.
type Store struct {
	etcd   *etcd.Client
	db     *txn.DB
	client *clientv3.Client // for watches and the election
	opts   Options
	log    *slog.Logger
	view   *View
	plans  planCache // used while this server is the leader

	idemLease, journalLease, taskLease, snapshotLease, activityLease, certificatesLease, jobLease *etcd.SharedLease

	outages  *Changes // used while this server is the leader
	activity activity
	jobTurns turns

	markOnly       bool                // for tests that share an etcd: as leader, plan nothing
	planned        func(*planner.Plan) // for tests: called with each plan
	refusals       *refusals
	journalTrimmed atomic.Uint64

	health healthBox

	mu       sync.RWMutex // lock it before the view's lock, never while holding that
	identity *identity
}

// New checks the options and starts nothing. The caller closes the client after Run has ended.
func New(client *clientv3.Client, o Options) (*Store, error) {
	if client == nil {
		return nil, invalid("client", "must not be nil")
	}
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	if o.Lease == nil {
		conn := client.ActiveConnection()
		if conn == nil {
			return nil, invalid("Lease", "is required for a client without a connection")
		}
		o.Lease = pb.NewLeaseClient(conn)
	}
	s := &Store{client: client, opts: o, log: o.Logger}
	s.view = newView(o.MaxLag)
	s.connect(o.etcdOptions())
	s.view.bounds, s.view.downgrade = s.journalBounds, o.AllowDowngrade
	s.view.t.history = history.NewTable(o.HistoryStep, time.Now())
	s.plans.changes, s.outages = s.view.Changes(), s.view.Changes()
	s.refusals = newRefusals(o.RefusalWindow)
	return s, nil
}

// connect creates the etcd client and its shared leases.
func (s *Store) connect(o etcd.Options) {
	s.etcd = etcd.NewClient(s.client, o)
	s.idemLease = s.etcd.NewSharedLease(s.opts.IdempotencyTTL)
	s.journalLease = s.etcd.NewSharedLease(s.opts.JournalTTL)
	s.db = txn.NewDB(s.etcd, s.journalLease, txn.Observers{Expect: s.expect, Await: s.view.WaitRevision})
	s.taskLease = s.etcd.NewSharedLease(s.opts.OperatorTTL)
	s.snapshotLease = s.etcd.NewSharedLease(snapshotTaskTTL)
	s.certificatesLease = s.etcd.NewSharedLease(certificatesTTL)
	s.activityLease = s.etcd.NewSharedLease(activityTTL)
	s.jobLease = s.etcd.NewSharedLease(jobTTL)
}

// Run creates the cluster's identity if there is none, updates the view, renews leases and does
// background work until ctx ends. Then it waits for its goroutines and returns nil. Errors of etcd
// don't end it; Ready returns them.
func (s *Store) Run(ctx context.Context) error {
	ctx = clientv3.WithRequireLeader(ctx)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.establish(ctx) })
	g.Go(func() error { return s.etcd.Run(ctx) })
	g.Go(func() error { return s.feedView(ctx) })
	g.Go(func() error { return s.probeView(ctx) })
	g.Go(func() error { return s.lead(ctx) })
	g.Go(func() error { return s.maintainJournal(ctx) })
	g.Go(func() error { return s.watchHealth(ctx) })
	g.Go(func() error { return s.advancePeriods(ctx) })
	g.Go(func() error { return s.shareActivity(ctx) })
	g.Go(func() error { return s.keepSchema(ctx) })
	g.Go(func() error { return s.sweepJobs(ctx) })
	g.Go(func() error { return s.sweepDownloads(ctx) })
	g.Go(func() error { return s.tendPublications(ctx) })
	err := g.Wait()
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	return err
}

// View returns the store's in-memory view, always the same one.
func (s *Store) View() *View { return s.view }

// Ready returns nil if the cluster's identity is known and the view is not older than
// Options.MaxLag. Otherwise the error says what is missing, and is ErrUnavailable.
func (s *Store) Ready() error {
	if s.knownIdentity() == nil {
		return fmt.Errorf("%w: the cluster's identity has not been read yet", ErrUnavailable)
	}
	if err := s.view.fresh(); err != nil {
		return err
	}
	_, err := s.view.granting()
	return err
}

// WaitReady blocks until Ready returns nil or ctx ends.
func (s *Store) WaitReady(ctx context.Context) error {
	t := time.NewTicker(10 * time.Millisecond)
	defer t.Stop()
	for {
		err := s.Ready()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		case <-t.C:
		}
	}
}

// ClusterID returns the cluster's UUID, or "" while it is not known.
func (s *Store) ClusterID() string {
	if id := s.knownIdentity(); id != nil {
		return id.clusterID
	}
	return ""
}

// GrantKeys returns the public keys that verify grants, as a map from key ID to the Ed25519 public
// key in base64; nil while they are unknown.
func (s *Store) GrantKeys() map[string]string {
	g, err := s.view.granting()
	if err != nil {
		return nil
	}
	keys, _ := publicKeys(g.ring)
	return keys
}

// identity is the identity of the cluster, which all servers share.
type identity struct {
	clusterID       string
	etcdID          uint64        // etcd's own cluster ID
	generation      uint64        // the cluster generation
	mod             int64         // ModRevision of the cluster's record
	watermarkKey    []byte        // HMAC key of revision watermarks
	highestRevision *atomic.Int64 // the highest revision seen in this generation
}

func (s *Store) knownIdentity() *identity {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.identity
}

func (s *Store) requireIdentity() (*identity, error) {
	if id := s.knownIdentity(); id != nil {
		return id, nil
	}
	return nil, fmt.Errorf("%w: the cluster's identity has not been read yet", ErrUnavailable)
}
