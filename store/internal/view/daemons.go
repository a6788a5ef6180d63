package view

import (
	"context"
	"fmt"
	"slices"
	"time"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
)

// CheckAgent returns an error if the caller is not this daemon. The daemon may have yet to register.
func (v *View) CheckAgent(ctx context.Context, daemonID string) error {
	if p, ok := caller.In(ctx); ok && !p.Is(caller.RoleDaemon) {
		return &refuse.DaemonError{
			DaemonID: daemonID, Err: refuse.ErrForeignDaemon, Detail: "only the role daemon may claim jobs as an agent",
		}
	}
	v.RLock()
	defer v.RUnlock()
	if d := v.Tables.Daemons[daemonID]; d != nil && d.Rec != nil {
		_, err := BoundName(ctx, d.Rec, daemonID)
		return err
	}
	return nil
}

// TakesWrites reports whether the daemon's replicas work and can stay. d may be nil.
func (d *DaemonRow) TakesWrites() bool {
	return d != nil && d.State() == DaemonUp && d.Reachable() && !IsReadOnly(d.Live.Rec.Health)
}

// ResultsPerTxn keeps a transaction below etcd's limit on operations.
const ResultsPerTxn = 32

// Recoverable says whether the log can be recovered without disturbing a writer. A writer that
// can't reach the control plane loses its lease but continues to write, and a recovery would fence
// it, so it gets time to return. This server measures that time, and it restarts when the view is
// rebuilt.
func (t *Tables) Recoverable(l *LogRow, after time.Duration) bool {
	switch {
	case l.Writer != nil:
		return l.Writer.Rec.Recovering
	case t.ConnectedGateway(l.Rec) != nil:
		return false
	case l.Rec.Epoch == 0 || l.Rec.ClosedEpoch == l.Rec.Epoch:
		return true
	case l.Rec.Writer != nil && l.Rec.Writer.Recovering:
		return true
	}
	return time.Since(Latest(l.Lost, t.Made)) >= after
}

// Without returns the elements of a that are not in b.
func Without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(id string) bool { return slices.Contains(b, id) })
}

// BoundName returns the certificate name to which the daemon's ID must be bound, or
// ErrForeignDaemon if it is bound to another name. Without authentication the binding is not
// changed.
func BoundName(ctx context.Context, d *schema.DaemonRecord, id string) (string, error) {
	p, ok := caller.In(ctx)
	if !ok || p.Via == caller.ViaNothing {
		return d.Identity, nil
	}
	if d.Identity != "" && d.Identity != p.Name {
		return "", &refuse.DaemonError{
			DaemonID: id, Err: refuse.ErrForeignDaemon,
			Detail: fmt.Sprintf("it is bound to the name %q, not to the caller %s; delete the daemon to free its ID", d.Identity, p),
		}
	}
	return p.Name, nil
}

// CheckDaemonCaller returns an error if the caller is not this daemon. A daemon that registered
// without a name is bound to one when it registers again.
func CheckDaemonCaller(ctx context.Context, d *schema.DaemonRecord, id string) error {
	name, err := BoundName(ctx, d, id)
	if err == nil && name != d.Identity {
		return &refuse.DaemonError{
			DaemonID: id, Detail: "it registered without a certificate name; register again",
			Err: refuse.ErrLeaseExpired,
		}
	}
	return err
}

// IsDaemonCaller is CheckDaemonCaller by the view. If it returns false, etcd must be read.
func (v *View) IsDaemonCaller(ctx context.Context, id string) bool {
	v.RLock()
	defer v.RUnlock()
	d := v.Tables.Daemons[id]
	return d != nil && d.Rec != nil && CheckDaemonCaller(ctx, d.Rec, id) == nil
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// MaintenanceRow is a daemon's maintenance.
type MaintenanceRow struct {
	Until time.Time
	Mod   int64
}

// InMaintenance reports whether a daemon is in maintenance.
func (t *Tables) InMaintenance(daemonID string) bool {
	_, is := t.Maintenance[daemonID]
	return is
}

// IsReplicaPostponed reports whether no timer may replace the replica with this index.
func (t *Tables) IsReplicaPostponed(replicas []schema.ReplicaRecord, i int) bool {
	if !t.InMaintenance(replicas[i].DaemonID) || replicas[i].State == schema.ReplicaLearner {
		return false
	}
	seen, _ := t.Evidence(&schema.LogRecord{Replicas: replicas})
	return !slices.ContainsFunc(slices.Delete(seen, i, i+1), func(s Trace) bool { return s.lack != "" && !s.learner })
}

// Liveness returns the daemon's contribution to tables.liveness.
func (d *DaemonRow) Liveness() planner.Liveness {
	if !d.Known() {
		return planner.Liveness{}
	}
	return planner.LivenessOf(d.Reachable(), len(d.Replicas) > 0)
}
