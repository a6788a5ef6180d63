package manage

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/internal/gateway"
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
	// FromStore describes the disk that was recovered; nil if the store and the log fit together.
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
	recovery := &gateway.Recovery{NewLog: o.NewLog, Zone: cmp.Or(o.Zone, time.UTC)}
	var refused atomic.Bool
	recovery.Confirm = func(ctx context.Context, name string, loss gateway.Loss) error {
		if o.Confirm != nil {
			return o.Confirm(ctx, name, Loss(loss))
		}
		refused.Store(true)
		return fmt.Errorf("volume %s can't be recovered without a loss of data, which was not confirmed", name)
	}
	r := &RecoverResult{}
	err = m.begin().Use(ctx, name, gateway.Options{Mode: gateway.Rewrite, Recovery: recovery}, func(g *gateway.Gateway) error {
		r.Result = resultOf(g.Cluster, &g.Record)
		return g.Close(context.WithoutCancel(ctx))
	})
	if err != nil && refused.Load() {
		return nil, fault.Mark(err, ErrLosesData)
	}
	if err != nil {
		return nil, err
	}
	if f := recovery.Found; f != nil {
		r.FromStore = &StoredDisk{f.Since, f.Segments, f.Missing}
	}
	r.Changed = recovery.Changed()
	return r, nil
}
