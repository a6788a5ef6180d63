package manage

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/gateway"
)

// Loss names what a recovery is about to give up.
type Loss int

// The losses.
const (
	LosesWrites = Loss(gateway.LosesWrites) // the newest writes
	LosesLog    = Loss(gateway.LosesLog)    // the log, which is replaced, and the writes that only the log had
	LosesMore   = Loss(gateway.LosesMore)   // the newest writes, after the log was replaced
)

// RecoverOptions configure [Manager.Recover].
type RecoverOptions struct {
	// NewLog first replaces the volume's log, of which no replica may be left.
	NewLog bool
	// Confirm is called before data is given up, after notices that describe the loss. Its error ends
	// the operation. Without Confirm, any loss is refused with ErrLosesData.
	Confirm func(ctx context.Context, volume string, loss Loss) error
	// Zone is the time zone of the notices; UTC if nil.
	Zone *time.Location
}

// RecoverResult is the result of [Manager.Recover].
type RecoverResult struct {
	Result
	Changed bool // data was given up
	// FromStore describes the disk that was recovered; nil if the store and the log fit together,
	// or if another owner has completed the job.
	FromStore *StoredDisk
}

// StoredDisk is a crash-consistent image of a disk, as a recovery has found it in the store.
type StoredDisk struct {
	CompleteUntil  time.Time // it has all writes up to this time; zero if it has only its first writes
	Segments       int       // objects with later writes, which it also has
	MissingObjects int       // whose blocks can't be read
}

// Recover recovers a volume that can't be opened any more from its store, and loses the newest
// writes. It changes nothing in a volume that can be opened.
func (m *Manager) Recover(ctx context.Context, name string, o RecoverOptions) (_ *RecoverResult, err error) {
	defer classify(ctx, &err)
	r := &recovery{Cluster: m.begin(), name: name, o: o}
	err = r.asJobs(ctx, m)
	if err != nil && r.refused.Load() {
		return nil, fault.Mark(err, ErrLosesData)
	}
	if err != nil {
		return nil, err
	}
	return &r.result, nil
}

// recovery is one call of Recover.
type recovery struct {
	*gateway.Cluster
	name    string
	o       RecoverOptions
	result  RecoverResult
	refused atomic.Bool // a loss was found, and the options have no Confirm
}

// ask is the callback of a gateway.Recovery that leaves the decision to the caller.
func (r *recovery) ask(ctx context.Context, name string, loss gateway.Loss) error {
	if r.o.Confirm != nil {
		return r.o.Confirm(ctx, name, Loss(loss))
	}
	r.refused.Store(true)
	return fmt.Errorf("volume %s can't be recovered without a loss of data, which was not confirmed", name)
}

// run opens the volume once, and recovers it if confirm agrees.
func (r *recovery) run(ctx context.Context, confirm func(context.Context, string, gateway.Loss) error) error {
	if !r.o.NewLog {
		openIfUnused(ctx, r.Cluster, r.name)
	}
	how := &gateway.Recovery{NewLog: r.o.NewLog, Zone: cmp.Or(r.o.Zone, time.UTC), Confirm: confirm}
	err := r.Use(ctx, r.name, gateway.Options{Mode: gateway.Rewrite, Recovery: how}, func(g *gateway.Gateway) error {
		r.result.Result = resultOf(g.Cluster, &g.Record)
		return g.Close(context.WithoutCancel(ctx))
	})
	if err != nil {
		return err
	}
	if f := how.Found; f != nil {
		r.result.FromStore = &StoredDisk{f.Since, f.Segments, f.Missing}
	}
	r.result.Changed = how.Changed()
	return nil
}

// firstOpenTime is how long openIfUnused may take.
const firstOpenTime = 30 * time.Second

// openIfUnused opens a volume that was never opened, as its first gateway would. That open creates
// the volume's copies; a recovery creates none, and would wait for them endlessly. If the open
// fails, the recovery finds the reason.
func openIfUnused(ctx context.Context, c *gateway.Cluster, name string) {
	if v, err := c.Find(ctx, name); err != nil || v.Log.Epoch > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, firstOpenTime)
	defer cancel()
	_ = c.Use(ctx, name, gateway.Options{Mode: gateway.Rewrite}, func(g *gateway.Gateway) error { return g.Close(ctx) })
}
