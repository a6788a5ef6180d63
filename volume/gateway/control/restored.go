package control

import (
	"context"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

// Reconciling has reconcile called from [Snapshots.Run] while the control plane says that the
// volume's records are from a backup of etcd.
func (s *Snapshots) Reconciling(reconcile func(context.Context) error) { s.reconcile = reconcile }

// Resend sends the list of snapshots and the size to a control plane that has forgotten them.
func (s *Snapshots) Resend(ctx context.Context) error {
	s.taken = time.Time{}
	err := s.Report(ctx, "")
	s.taken, s.changed = time.Time{}, true // the next request also says whether the gateway waits for tasks
	return err
}

// reconcileIfAsked pauses after a failure, since the control plane asks again at once.
func (s *Snapshots) reconcileIfAsked(ctx context.Context) {
	if !s.restored || s.reconcile == nil {
		return
	}
	s.restored = false
	attempt, cancel := context.WithTimeout(ctx, NumbersEvery)
	defer cancel()
	err := s.reconcile(attempt)
	if err != nil && !s.unreconciled && ctx.Err() == nil {
		s.log.Warn("etcd was restored, and the volume's records can't be compared with its store; retrying", "err", err)
	}
	if s.unreconciled = err != nil; err != nil {
		_ = wait.Sleep(ctx, troubleEvery)
	}
}
