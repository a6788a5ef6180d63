package manage

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

// compact can be repeated: the volume's checkpoint says what is left to convert.
func (j *job) compact(ctx context.Context) (r *openapi.JobResult, err error) {
	c := j.begin()
	switch {
	case j.gateway != nil && j.request.Unhurried: // the gateway does the same by itself
		return &openapi.JobResult{Served: true}, nil
	case j.gateway != nil:
		r, err = compact(ctx, c, j.gateway, false)
	default:
		ctx, stopWatch := untilDeleted(ctx, c, j.volume.VolumeID)
		defer stopWatch()
		o := gateway.Options{Mode: gateway.Background, Writer: gateway.CompactWriter}
		err = c.Use(ctx, j.volume.VolumeID, o, func(g *gateway.Gateway) (err error) {
			if err = g.Snapshots.Settle(ctx); err == nil { // former clones may still hold data
				stop := g.RunTasks(ctx)
				r, err = compact(ctx, c, g, j.request.Unhurried)
				stop()
			}
			return errors.Join(err, g.Close(context.WithoutCancel(ctx)))
		})
		classify(ctx, &err)
	}
	if errors.Is(err, volume.ErrClosed) { // the volume's next writer continues
		return nil, owner.Wait(err, false)
	}
	if err != nil {
		return nil, err
	}
	r.Served = j.gateway != nil
	return r, nil
}

// compact compacts an open volume. It fails if data is left that it should have converted.
func compact(ctx context.Context, c *gateway.Cluster, g *gateway.Gateway, unhurried bool) (*openapi.JobResult, error) {
	v, err := findCurrent(ctx, c, g.Record.VolumeID) // the option may have changed a moment ago
	var converted int64
	var left openapi.Compression
	for again := true; err == nil && again; { // whoever changes it meanwhile, and compacts, waits for this job
		wanted := v.Spec.Compress
		g.Volume.SetCompress(wanted)
		if converted, left, err = g.Compact(ctx, volume.CompactOptions{Unhurried: unhurried}, c.Feedback); err == nil {
			v, err = findCurrent(ctx, c, g.Record.VolumeID)
		}
		again = !reflect.DeepEqual(wanted, v.Spec.Compress)
	}
	if err == nil {
		err = g.Reporter.Now(ctx)
	}
	if err != nil {
		return nil, err
	}

	if left.StuckBytes > 0 {
		return nil, fault.WithHint(fmt.Errorf("%s of volume %s could not be read or stored again, and stay as they are",
			words.Size(left.StuckBytes), v.Name),
			"`graven volume check %s` finds damage; then repeat the command", v.Name)
	}
	return &openapi.JobResult{
		Warnings: c.Feedback.Warnings(), Bytes: converted,
		StoredBytes: int64(g.Volume.Stats().Stored), Compression: left,
	}, nil
}

type urgentKey struct{}

// urgently has a job's imports leave the compression to the volume's next writer, because a guest waits for the job.
func urgently(work jobFunc) jobFunc {
	return func(j *job, ctx context.Context) (*openapi.JobResult, error) {
		return work(j, context.WithValue(ctx, urgentKey{}, true))
	}
}

// compressSteps divides the store's free room. An import leaves no more than one such part uncompressed, so that other
// imports and the guests keep their room.
const compressSteps = 4

// compressing returns the function Compress of an [image.BoundedDisk], for steps of so many bytes.
func (i *importer) compressing(g *gateway.Gateway, step uint64) func(context.Context) (uint64, error) {
	var mu sync.Mutex
	total, last := uint64(0), g.Volume.Stats().Compression.Saved
	o := volume.CompactOptions{Record: g.Reporter.Record, Progress: func(int64, int64) {}}
	o.Enough = 2*step + BlockSize // older data may need hours
	return func(ctx context.Context) (uint64, error) {
		mu.Lock()
		defer mu.Unlock()
		if _, err := g.Volume.Compact(ctx, o); errors.Is(err, volume.ErrFull) {
			return total, err
		} else if err != nil {
			i.Logger.Info("the import goes on without compression for now", "err", err)
		}
		now := g.Volume.Stats().Compression.Saved // it falls when former data is given up
		total, last = total+now-min(now, last), now
		return total, nil
	}
}

// compressImported compresses what an import has written, so that a template is compressed before it has clones. The
// import is complete either way, and the volume's next writer continues.
func (i *importer) compressImported(ctx context.Context, g *gateway.Gateway) {
	if !g.Volume.Stats().Compression.On || ctx.Value(urgentKey{}) != nil {
		return
	}
	var o volume.CompactOptions
	if i.image.Header().From != "" && i.from == 0 {
		// A volume that has just got the option may need hours, for which a standby would not follow its primary.
		o.Enough = 2*i.copied.Load() + BlockSize
	}
	_, left, err := g.Compact(ctx, o, i.Feedback)
	if err == nil && left.StuckBytes > 0 {
		err = fmt.Errorf("%s could not be read or stored again", words.Size(left.StuckBytes))
	}
	if err != nil {
		i.Feedback.Notef("volume %s has all its data, but is not wholly compressed: %v; "+
			"`graven volume compact %[1]s` continues", i.volume.Name, err)
	}
}
