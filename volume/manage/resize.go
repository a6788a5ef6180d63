package manage

import (
	"context"
	"errors"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
)

// ResizeOptions configure [Manager.Resize].
type ResizeOptions struct {
	// Shrink allows a smaller size. All data beyond the new end is lost, except in snapshots.
	Shrink bool
	// Confirm, unless nil, is called before the disk shrinks. Its error ends the operation.
	Confirm func(ctx context.Context, v *openapi.Volume) error
	// Reconnect ends the connections of NBD clients that reconnect, because a client learns the size
	// only when it connects. It applies even if the disk has the size already.
	Reconnect bool
}

// ResizeResult is the result of [Manager.Resize].
type ResizeResult struct {
	Result
	FormerSize int64
	Served     bool // a gateway has resized the disk
}

// Resize gives a disk another size, a multiple of 4 KiB. A disk can grow while it is used.
func (m *Manager) Resize(ctx context.Context, name string, size int64, o ResizeOptions) (_ *ResizeResult, err error) {
	defer classify(ctx, &err)
	if err := limits.CheckVolumeSize("the size", size); err != nil {
		return nil, err
	}
	c, err := findTarget(ctx, m.begin(), name)
	if err == nil && size < c.volume.SizeBytes {
		err = c.mayShrink(ctx, size, o)
	}
	if err == nil && (size != c.volume.SizeBytes || o.Reconnect) {
		r := openapi.JobRequest{Kind: openapi.JobGrow, Volume: c.volume.VolumeID, SizeBytes: size, Reconnect: o.Reconnect}
		if size < c.volume.SizeBytes {
			r.Kind, r.Reconnect = openapi.JobShrink, false
		}
		err = m.do(ctx, c.Cluster, operation{request: r, work: func(ctx context.Context, _ *openapi.Job) (*openapi.JobResult, error) {
			err := c.resize(ctx, size, o.Reconnect)
			return &openapi.JobResult{SizeBytes: size, FormerSizeBytes: c.volume.SizeBytes, Served: c.isServed()}, err
		}})
	}
	if err != nil {
		return nil, err
	}
	return &ResizeResult{c.result(), c.volume.SizeBytes, c.volume.State == openapi.VolumeServed}, nil
}

func (c *target) mayShrink(ctx context.Context, to int64, o ResizeOptions) error {
	v := &c.volume
	switch w := v.Log.Writer; {
	case !o.Shrink:
		return fault.WithHint(losesDataf("volume %s has %s, and %s is smaller", v.Name, words.Size(v.SizeBytes), words.Size(to)),
			"name the new size of the whole disk; to make it smaller and lose what lies beyond, add --shrink")
	case w != nil && w.Name == apicall.CommandWriter:
		return gateway.InCommand(v)
	case w != nil && v.State == openapi.VolumeServed:
		return fault.WithHint(gateway.InUsef("volume %s is served by %s since %s, and can't shrink meanwhile", v.Name,
			apicall.WriterName(w), words.Time(w.Since)),
			"shrink the file system in the guest, stop the guest, then that gateway")
	}
	if err := c.MayRewrite(v, ""); err != nil || o.Confirm == nil {
		return err
	}
	return o.Confirm(ctx, v)
}

func (c *target) resize(ctx context.Context, to int64, reconnect bool) error {
	if c.volume.State == openapi.VolumeServed {
		_, err := apicall.Checked(c.API.ResizeVolumeWithResponse(ctx, c.volume.VolumeID, nil,
			openapi.ResizeVolumeRequest{SizeBytes: to, Reconnect: reconnect}, apicall.AsStep))
		if !openapi.IsProblem(err, openapi.ProblemNotServed) {
			return c.explain(err, "")
		}
		c.volume.State = openapi.VolumeIdle
	}
	c.rewrites = to < c.volume.SizeBytes
	return c.open(ctx, "", func(v *volume.Volume) error {
		if int64(v.Size()) > to && !c.rewrites { // the control plane did not know its size
			return errors.New("the disk is larger than its record says: repeat the command")
		}
		return quotaDisk{v, c.API, c.volume.VolumeID}.Resize(ctx, uint64(to))
	})
}
