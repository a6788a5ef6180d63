package manage

import (
	"context"
	"errors"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/gateway"
)

// UpgradeResult is the result of [Manager.Upgrade].
type UpgradeResult struct {
	Result
	FormatVersion    int
	ShortCheckpoints bool
}

// Upgrade gives an idle volume the newest format, which older releases may not be able to serve.
// It moves no data. Only a volume on store disks gets format 3, and only if no agent or API server is older than 0.10.0.
func (m *Manager) Upgrade(ctx context.Context, name string) (_ *UpgradeResult, err error) {
	defer classify(ctx, &err)
	r := &UpgradeResult{}
	c := m.begin()
	err = m.do(ctx, c, operation{
		request: openapi.JobRequest{Kind: openapi.JobUpgrade, Volume: name},
		work: func(ctx context.Context, job *openapi.Job) (*openapi.JobResult, error) {
			if job != nil {
				name = job.Volumes[0].VolumeID
			}
			err := c.Use(ctx, name, gateway.Options{Mode: gateway.Command, Upgrade: true, Shorten: true}, func(g *gateway.Gateway) (err error) {
				r.ShortCheckpoints, err = g.Volume.Shorten(ctx)
				if r.FormatVersion = int(g.Volume.Stats().Version); r.FormatVersion < format.Version3 && len(g.Record.Copies) > 0 {
					g.Feedback.Warnf("volume %s keeps format 2: format 3 needs 0.10.0 or later on all agents and API servers, without --allow-downgrade", g.Record.Name)
				}
				r.Result = resultOf(g.Cluster, &g.Record)
				return errors.Join(err, g.Close(ctx))
			})
			return &openapi.JobResult{Warnings: r.Warnings, FormatVersion: int32(r.FormatVersion), ShortCheckpoints: r.ShortCheckpoints}, err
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
