package manage

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/internal/fault"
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

// Upgrade is [Manager.UpgradeTo] with format 2.
func (m *Manager) Upgrade(ctx context.Context, name string) (*UpgradeResult, error) {
	return m.UpgradeTo(ctx, name, format.Version2)
}

// UpgradeTo gives an idle volume at least format 2 or 3, which older releases may not be able to serve. It moves no
// data. Format 3 is for volumes on store disks, and needs 0.10.0 on all agents and API servers.
func (m *Manager) UpgradeTo(ctx context.Context, name string, version int) (_ *UpgradeResult, err error) {
	defer classify(ctx, &err)
	request := openapi.JobRequest{Kind: openapi.JobUpgrade, Volume: name}
	switch version {
	case format.Version2: // older servers refuse the member
	case format.Version3:
		request.FormatVersion = format.Version3
	default:
		return nil, fault.Invalidf("the format must be 2 or 3, not %d", version)
	}
	r := &UpgradeResult{}
	c := m.begin()
	err = m.do(ctx, c, operation{
		request: request,
		work: func(ctx context.Context, job *openapi.Job) (*openapi.JobResult, error) {
			if job != nil {
				name = job.Volumes[0].VolumeID
			}
			err := c.Use(ctx, name, gateway.Options{Mode: gateway.Command, Upgrade: true, Shorten: true, Staged: version == format.Version3}, func(g *gateway.Gateway) (err error) {
				r.ShortCheckpoints, err = g.Volume.Shorten(ctx)
				if r.FormatVersion = int(g.Volume.Stats().Version); err == nil && r.FormatVersion < version {
					err = whyNotStaged(&g.Record)
				}
				r.Result = resultOf(g.Cluster, &g.Record)
				return errors.Join(err, g.Close(ctx))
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

// whyNotStaged returns the error for a volume that has not got format 3.
func whyNotStaged(v *openapi.Volume) error {
	if len(v.Copies) == 0 {
		return fault.WithHint(fmt.Errorf("volume %s keeps format 2: format 3 is for volumes on store disks", v.Name), "move it there first: graven volume move %s --store cluster://", v.Name)
	}
	return fault.WithHint(fmt.Errorf("volume %s keeps format 2: format 3 needs 0.10.0 or later on all agents and API servers", v.Name),
		"upgrade them, and run the servers without --allow-downgrade; `graven daemon ls` shows the agents' versions")
}
