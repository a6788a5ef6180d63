package manage

import (
	"context"
	"errors"

	"github.com/gravenio/graven/volume/internal/gateway"
)

// UpgradeResult is the result of [Manager.Upgrade].
type UpgradeResult struct {
	Result
	FormatVersion    int
	ShortCheckpoints bool
}

// Upgrade gives an idle volume the newest format, which older releases may not be able to serve.
// It moves no data.
func (m *Manager) Upgrade(ctx context.Context, name string) (_ *UpgradeResult, err error) {
	defer classify(ctx, &err)
	r := &UpgradeResult{FormatVersion: newestFormat}
	err = m.begin().Use(ctx, name, gateway.Options{Mode: gateway.Command, Upgrade: true, Shorten: true}, func(g *gateway.Gateway) (err error) {
		r.ShortCheckpoints, err = g.Volume.Shorten(ctx)
		r.Result = resultOf(g.Cluster, &g.Record)
		return errors.Join(err, g.Close(ctx))
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}
