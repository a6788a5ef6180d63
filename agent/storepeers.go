package agent

import (
	"context"
	"crypto/tls"
	"fmt"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/volume/copies"
)

// peerSilence is how long a read from another agent's store disk may make no progress.
const peerSilence = 5 * time.Second

// storePeers finds the other parts of the volumes on the store disk.
type storePeers struct {
	api     *apiclient.Client
	dialTLS func(daemon, host string) (*tls.Config, error)
	key     *tcp.Key // that grants name
}

func newStorePeers(a *Agent) (*storePeers, error) {
	key, err := tcp.NewKey()
	return &storePeers{api: a.api.Apart(), dialTLS: a.opts.DialTLS, key: key}, err
}

// find implements [copies.Peers].
func (p *storePeers) find(ctx context.Context, volumeID string) ([][]copies.ClientOptions, error) {
	r, err := ask(apiclient.Repeatable(ctx), callTimeout, func(ctx context.Context) (*openapi.ChangeCopiesResponse, error) {
		return p.api.API().ChangeCopiesWithResponse(ctx, volumeID, openapi.ChangeCopiesRequest{ClientKey: p.key.Digest(), ClientLevel: release.ClientLevel})
	})
	if err != nil {
		return nil, err
	}
	if r.JSON200 == nil {
		return nil, fmt.Errorf("%s answered %s without the volume's copies", p.api.URL(), r.Status())
	}
	all := [][]copies.ClientOptions{p.complete(r.JSON200.Copies, r.JSON200.Grant)}
	for _, part := range r.JSON200.Parts {
		if part.VolumeID == volumeID && !part.Pending {
			all = append(all, p.complete(part.Copies, part.Grant))
		}
	}
	return all, nil
}

func (p *storePeers) complete(all []openapi.VolumeCopy, grant string) []copies.ClientOptions {
	var available, others []copies.ClientOptions
	for i := range all {
		c := &all[i]
		o := copies.ClientOptions{Disk: c.DiskID, Copy: c.CopyID, Address: c.Address, Grant: grant, Silence: peerSilence, TLS: p.secure(c.DaemonID)}
		switch {
		case !c.Complete || c.State == openapi.CopyLost:
		case c.State == openapi.CopyOK || c.State == openapi.CopyDraining:
			available = append(available, o)
		default:
			others = append(others, o)
		}
	}
	if len(available) > 0 {
		return available
	}
	return others
}

func (p *storePeers) secure(daemonID string) copies.Secure {
	if p.dialTLS == nil {
		return nil
	}
	return func(host string) (*tls.Config, error) {
		config, err := p.dialTLS(daemonID, host)
		if err != nil {
			return nil, err
		}
		return p.key.Prove(config, host), nil
	}
}
