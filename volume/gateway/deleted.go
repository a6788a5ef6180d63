package gateway

import (
	"context"
	"errors"
	"strings"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog"
)

// endIfDeleted ends the writer of a log that was deleted while the gateway was suspended or cut off, or whose volume
// another cluster has adopted meanwhile.
//
// That the control plane does not know the log proves nothing, since etcd may have been restored to before its
// creation. The daemons then keep their replicas, and the guest can go on. But if they have removed so many that no
// quorum is left, the gateway would wait forever.
type endIfDeleted struct {
	replog.Control
	g *Gateway
}

// Renew implements replog.Control.
func (c endIfDeleted) Renew(ctx context.Context, grant replog.Grant) (replog.Renewed, error) {
	if adopted := c.g.adopted.Load(); adopted != nil {
		return replog.Renewed{}, errors.Join(replog.ErrSuperseded, *adopted)
	}
	now, err := c.Control.Renew(ctx, grant)
	if !openapi.IsProblem(err, openapi.ProblemNotFound) || c.g.opened.Load() == nil {
		return now, err
	}
	left := 0
	for _, r := range c.g.writer.Status() {
		if !isRemoved(r.Reason) {
			left++
		}
	}
	if left >= grant.AckQuorum {
		return now, err
	}
	c.g.deleted.Store(true)
	return now, errors.Join(replog.ErrSuperseded, err)
}

// isRemoved reports whether a daemon has answered that it no longer has a replica. Only its words tell a removal from
// a quarantine.
func isRemoved(refusal error) bool {
	return errors.Is(refusal, rdmaio.ErrReplicaMissing) ||
		errors.Is(refusal, rdmaio.ErrUnknownLog) && strings.Contains(refusal.Error(), "has been removed")
}
