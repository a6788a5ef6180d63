package txn

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/gravenio/graven/store/internal/etcd"
)

// Errors of transactions.
var (
	ErrConflict = errors.New("store: conflict")
	// ErrAgain says that a record has changed since the attempt has read it. Run starts the next attempt.
	ErrAgain = fmt.Errorf("a record has changed meanwhile: %w", ErrConflict)
	// ErrRolledBack says that an answer must not be used, because a new cluster generation has started
	// since the request.
	ErrRolledBack = fmt.Errorf("%w: etcd was restored from a backup or rolled back; try again", etcd.ErrUnavailable)
)

// Check examines an answer of etcd. cluster is the cluster's record, if the request has read it.
type Check func(ctx context.Context, h *pb.ResponseHeader, cluster etcd.Entry) error

// Observers follow a DB's requests.
type Observers struct {
	// Expect is called before each request. Its check returns ErrRolledBack if etcd has lost revisions.
	Expect func() Check
	// Await returns when the server's view shows a revision.
	Await func(ctx context.Context, revision int64) error
}

// DB reads etcd, and runs transactions.
type DB struct {
	etcd       *etcd.Client
	journal    *etcd.SharedLease
	observers  Observers
	isObserved bool
}

// NewDB returns a DB whose journal entries expire with this lease. It has no observers, and ignores [While]. So it
// is only for the transaction that answers a rollback, which must not depend on the caller that has revealed it.
func NewDB(client *etcd.Client, journal *etcd.SharedLease) *DB {
	accept := func(context.Context, *pb.ResponseHeader, etcd.Entry) error { return nil }
	return &DB{etcd: client, journal: journal, observers: Observers{
		Expect: func() Check { return accept },
		Await:  func(context.Context, int64) error { return nil },
	}}
}

// Observed returns the DB for all other transactions.
func (db *DB) Observed(o Observers) *DB {
	return &DB{etcd: db.etcd, journal: db.journal, observers: o, isObserved: true}
}

// Deadline returns the context for one call of the store. Run, reads and commits have such a deadline anyway.
func (db *DB) Deadline(ctx context.Context) (context.Context, context.CancelFunc) {
	return db.etcd.CallContext(ctx)
}

// Begin starts a transaction that has one attempt.
func (db *DB) Begin() *Txn { return &Txn{db: db} }

// Attempt is one attempt at a change. It returns nil without a commit if nothing has to change.
type Attempt func(ctx context.Context, tx *Txn) error

// Run calls attempt until it returns anything but ErrAgain, with random pauses and within the deadline of a
// call. After too many attempts it returns an ErrConflict that begins with what.
func (db *DB) Run(ctx context.Context, what string, attempt Attempt) error {
	return db.RunOr(ctx, fmt.Errorf("%s: %w", what, ErrConflict), attempt)
}

// RunOr is Run with the caller's error for too many attempts.
func (db *DB) RunOr(ctx context.Context, conflict error, attempt Attempt) error {
	ctx, cancel := db.Deadline(ctx)
	defer cancel()
	return etcd.Retry(ctx, conflict, func() (bool, error) {
		if err := attempt(ctx, db.Begin()); !errors.Is(err, ErrAgain) {
			return true, err
		}
		return false, nil
	})
}
