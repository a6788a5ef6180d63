package manage

import (
	"context"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
)

// UpgradeResult is the result of [Manager.Upgrade].
type UpgradeResult struct {
	Result
	FormatVersion    int
	ShortCheckpoints bool // the volume's new checkpoints are short
}

// Upgrade opens an idle volume, which gives it format 3 as any open does. It moves no data.
func (m *Manager) Upgrade(ctx context.Context, name string) (*UpgradeResult, error) {
	return m.UpgradeTo(ctx, name, format.Version2) // an agent of 0.12.0 refuses 3 for a volume in a bucket
}

// UpgradeTo is [Manager.Upgrade] for a caller that needs at least a format, which must be 2 or 3.
func (m *Manager) UpgradeTo(ctx context.Context, name string, version int) (_ *UpgradeResult, err error) {
	defer classify(ctx, &err)
	if version != format.Version2 && version != format.Version3 {
		return nil, fault.Invalidf("the format must be 2 or 3, not %d", version)
	}
	request := openapi.JobRequest{Kind: openapi.JobUpgrade, Volume: name}
	if version == format.Version3 { // 2 is the default, and only an equal request continues a waiting job
		request.FormatVersion = format.Version3
	}
	r := &UpgradeResult{}
	c := m.begin()
	err = m.do(ctx, c, operation{
		request: request,
		work: func(ctx context.Context, job *openapi.Job) (*openapi.JobResult, error) {
			if job != nil {
				name = job.Volumes[0].VolumeID
			}
			o := gateway.Options{Mode: gateway.Command, Locked: true}
			err := c.Use(ctx, name, o, func(g *gateway.Gateway) error {
				r.Result, r.FormatVersion, r.ShortCheckpoints = resultOf(g.Cluster, &g.Record), format.Version3, true
				return g.Close(ctx)
			})
			return &openapi.JobResult{FormatVersion: int32(r.FormatVersion), ShortCheckpoints: r.ShortCheckpoints}, err
		},
		adopt: func(_ context.Context, job *openapi.Job) error {
			r.Result, r.ShortCheckpoints = Result{job.Volume, job.Volumes[0].VolumeID, c.Feedback.Warnings()}, job.Result.ShortCheckpoints
			r.FormatVersion = int(job.Result.FormatVersion)
			return nil
		},
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}
