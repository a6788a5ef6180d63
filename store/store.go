package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/history"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/protection"
	"github.com/gravenio/graven/store/internal/publications"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/restores"
	"github.com/gravenio/graven/store/internal/rollback"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Store reads and changes the control plane's state in etcd. Create it with New; Run must be
// running.
type Store struct {
	rollback     *rollback.Detector
	records      *records.Reader
	copies       *copies.Service
	restores     *restores.Service
	jobs         *jobs.Service
	publications *publications.Service
	protection   *protection.Service

	etcd              *etcd.Client
	db                *txn.DB
	client            *clientv3.Client // for watches and the election
	opts              Options
	log               *slog.Logger
	view              *View
	plans             planCache // used while this server is the leader
	journalLease      *etcd.SharedLease
	snapshotLease     *etcd.SharedLease
	activityLease     *etcd.SharedLease
	certificatesLease *etcd.SharedLease
	outages           *Changes // used while this server is the leader
	activity          activity
	markOnly          bool                // for tests that share an etcd: as leader, plan nothing
	planned           func(*planner.Plan) // for tests: called with each plan
	refusals          *refusals
	journalTrimmed    atomic.Uint64
	health            healthBox
}

// New checks the options and starts nothing. The caller closes the client after Run has ended.
func New(client *clientv3.Client, o Options) (*Store, error) {
	if client == nil {
		return nil, refuse.Invalid("client", "must not be nil")
	}
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	if o.Lease == nil {
		conn := client.ActiveConnection()
		if conn == nil {
			return nil, refuse.Invalid("Lease", "is required for a client without a connection")
		}
		o.Lease = pb.NewLeaseClient(conn)
	}
	s := &Store{client: client, opts: o, log: o.Logger}
	s.view = newView(o.MaxLag)
	s.connect(o.etcdOptions())
	s.view.bounds, s.view.core.Downgrade = s.journalBounds, o.AllowDowngrade
	s.view.t.history = history.NewTable(o.HistoryStep, time.Now())
	s.plans.changes, s.outages = s.view.Changes(), s.view.Changes()
	s.refusals = newRefusals(o.RefusalWindow)
	return s, nil
}

// connect creates the etcd client, its shared leases, and the subjects.
func (s *Store) connect(o etcd.Options) {
	s.etcd = etcd.NewClient(s.client, o)
	s.journalLease = s.etcd.NewSharedLease(s.opts.JournalTTL)
	s.snapshotLease = s.etcd.NewSharedLease(snapshotTaskTTL)
	s.certificatesLease = s.etcd.NewSharedLease(certificatesTTL)
	s.activityLease = s.etcd.NewSharedLease(activityTTL)

	v, bare := s.view, txn.NewDB(s.etcd, s.journalLease)
	s.rollback = rollback.New(s.etcd, s.client, bare, v.core, s.log)
	s.db = bare.Observed(txn.Observers{Expect: s.rollback.Expect, Await: v.WaitRevision})
	s.records = &records.Reader{
		DB: s.db, Etcd: s.etcd, Rollback: s.rollback, Log: s.log, View: v.core,
		IdemLease: s.etcd.NewSharedLease(s.opts.IdempotencyTTL), TaskLease: s.etcd.NewSharedLease(s.opts.OperatorTTL),
		CopyHoldersOf: v.copies.CopyHolders,
		TenureOf: func(l *records.Log, generation uint64) hostlist.Tenure {
			tenure, _ := v.restores.Tenure(l, generation)
			return tenure
		},
	}
	s.copies = copies.NewService(s.records, v.copies, copies.Settings{
		VolumeCopies: s.opts.VolumeCopies, PartBytes: s.opts.PartBytes,
		RecoverAfter: s.opts.RecoverAfter, ReportEvery: s.opts.ReportEvery,
	})
	s.restores = restores.NewService(s.records, v.restores, s.copies, s.opts.CallTimeout*3/4)
	s.jobs = jobs.NewService(s.records, v.jobs, s.checkQuotasOfJob)
	s.protection = protection.NewService(s.records, v.protection, s.jobs)
	s.publications = publications.NewService(s.records, v.publications, s.restores, s.jobs)
}

// Run creates the cluster's identity if there is none, updates the view, renews leases and does
// background work until ctx ends. Then it waits for its goroutines and returns nil. Errors of etcd
// don't end it; Ready returns them.
func (s *Store) Run(ctx context.Context) error {
	ctx = clientv3.WithRequireLeader(ctx)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.etcd.Run(ctx) })
	g.Go(func() error { return s.feedView(ctx) })
	g.Go(func() error { return s.probeView(ctx) })
	g.Go(func() error { return s.watchHealth(ctx) })
	if s.awaitAdmission(ctx) == nil { // the others write
		g.Go(func() error { return s.rollback.Establish(ctx) })
		g.Go(func() error { return s.lead(ctx) })
		g.Go(func() error { return s.maintainJournal(ctx) })
		g.Go(func() error { return s.advancePeriods(ctx) })
		g.Go(func() error { return s.shareActivity(ctx) })
		g.Go(func() error { return s.jobs.SweepJobs(ctx) })
		g.Go(func() error { return s.sweepDownloads(ctx) })
		if !s.markOnly {
			g.Go(func() error { return s.publications.TendPublications(ctx, s.opts.MaxLag) })
		}
	}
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
	if err := s.view.Filled(); err != nil {
		return err
	}
	if s.rollback.Known() == nil {
		return fmt.Errorf("%w: the cluster's identity has not been read yet", ErrUnavailable)
	}
	if err := s.view.core.Fresh(); err != nil {
		return err
	}
	_, err := s.view.core.Granting()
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
	if id := s.rollback.Known(); id != nil {
		return id.ClusterID
	}
	if !errors.Is(s.view.Filled(), ErrOldPrograms) {
		return ""
	}
	// An agent compares the ID before it registers, and only the registration takes it to another server.
	s.view.core.RLock()
	defer s.view.core.RUnlock()
	return s.view.t.clusterID
}

// ClusterCreatedAt returns when the cluster was created, or zero while that is not known.
func (s *Store) ClusterCreatedAt() time.Time {
	if id := s.rollback.Known(); id != nil {
		return id.CreatedAt
	}
	return time.Time{}
}

// GrantKeys returns the public keys that verify grants, as a map from key ID to the Ed25519 public
// key in base64; nil while they are unknown.
func (s *Store) GrantKeys() map[string]string {
	g, err := s.view.core.Granting()
	if err != nil {
		return nil
	}
	keys, _ := view.PublicKeys(g.Ring)
	return keys
}
