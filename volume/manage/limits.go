package manage

import (
	"context"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
)

// LimitsChange changes a volume's IOPS, BytesPerSecond and Burst. Nil keeps a value, and zero removes it.
type LimitsChange = limits.Change

func setLimits(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, change LimitsChange) (err error) {
	if v.Limits, err = limits.Apply(change, v.Limits); err != nil {
		return err
	}
	body := openapi.SetVolumeLimitsRequest(v.Limits)
	_, err = apicall.Checked(c.API.SetVolumeLimitsWithResponse(ctx, v.VolumeID, nil, body))
	return err
}

// reserveTime lets an import outlast a restart of the control plane: its stream can't be read again.
const reserveTime = time.Minute

// quotaDisk is a volume that this process has open, and that grows only as far as its quotas allow.
type quotaDisk struct {
	*volume.Volume
	api *openapi.ClientWithResponses
	id  string
}

// reserve asks for a size, unless the disk is that large already.
func (d quotaDisk) reserve(ctx context.Context, size uint64) error {
	if size <= d.Size() || size > format.MaxSize { // the disk refuses the latter
		return nil
	}
	body := openapi.ReserveGrowthRequest{SizeBytes: int64(size)}
	for begun := time.Now(); ; {
		_, err := apicall.Checked(d.api.ReserveGrowthWithResponse(ctx, d.id, body))
		if !gateway.IsUnreachable(err) || time.Since(begun) > reserveTime || wait.Sleep(ctx, time.Second) != nil {
			return err
		}
	}
}

// Resize implements image.Disk.
func (d quotaDisk) Resize(ctx context.Context, size uint64) error {
	if err := d.reserve(ctx, size); err != nil {
		return err
	}
	return d.Volume.Resize(ctx, size)
}

func isOverQuota(err error) bool { return openapi.IsProblem(err, openapi.ProblemQuotaExceeded) }
