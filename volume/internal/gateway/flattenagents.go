package gateway

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
)

// flattenRelease is the first release whose agents know flattened volumes.
const flattenRelease = "0.9.0"

// ErrOlderAgents means that a volume can't be flattened until some agents are upgraded.
var ErrOlderAgents = errors.New("agents of an older release have store disks")

// agentsKnowFlatten returns an error if an agent would keep a future clone from reading the copies
// that a flatten makes. With TLS, an agent allows a clone to read only what its snapshot needs. An
// older agent takes that from the snapshot's own table, which names the former origins' objects.
//
// The check precedes the first copy, because an interrupted flatten has the same effect. It covers
// all store disks, because any of them may get a copy of the volume by a rebuild or a move.
func (c *Cluster) agentsKnowFlatten(ctx context.Context, name string) error {
	if key, _ := c.Daemons.Proof(); key == "" {
		return nil
	}
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return c.API.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Limit: limit, Continue: from})
	})
	if err != nil {
		return err
	}
	list, err := apicall.Decoded[openapi.DaemonList](body)
	if err != nil {
		return err
	}
	for i := range list.Items {
		if d := &list.Items[i]; d.Store != nil && isBeforeFlatten(d.Version) {
			err := fmt.Errorf("volume %s can't be flattened: daemon %s has release %s, which would refuse the reads of the volume's future clones", name, d.DaemonID, release.Number(d.Version))
			return fault.WithHint(fault.Mark(err, ErrOlderAgents), "upgrade all agents that have a store disk to %s or later, or remove them; `graven daemon ls` shows their releases", flattenRelease)
		}
	}
	return nil
}

// isBeforeFlatten reports whether a process has reported the version of a release before flattenRelease.
func isBeforeFlatten(reported string) bool {
	return release.IsBefore(reported, flattenRelease)
}
