package graven

import (
	"context"
	"crypto/tls"

	"github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/control"
)

// Daemons connects to the daemons that hold a log's replicas. If the API uses TLS, so do they: this program then has a key of
// its own, which its grants name.
type Daemons struct {
	key  *tcp.Key // nil without TLS
	tls  *identity.TLS
	dial replog.Dialer
}

// NewDaemons returns the connection settings for daemons. t is the TLS configuration that is used with the API, or nil.
func NewDaemons(t *identity.TLS, o verbs.Options) (*Daemons, error) {
	if t == nil {
		return &Daemons{dial: verbs.NewDialer(o).Dial}, nil
	}
	key, err := tcp.NewKey()
	if err != nil {
		return nil, err
	}
	o.TCP.Key = key
	o.TCP.DialTLS = func(_, host string) (*tls.Config, error) { return t.Client(host), nil }
	return &Daemons{key: key, tls: t, dial: verbs.NewDialer(o).Dial}, nil
}

// digest names the key; "" without one.
func (d *Daemons) digest() string {
	if d.key == nil {
		return ""
	}
	return d.key.Digest()
}

// Proof returns the key that grants for this program name, and the TLS configuration with which it connects to a host's daemon to prove it. Both are
// empty without TLS.
func (d *Daemons) Proof() (clientKey string, config func(host string) (*tls.Config, error)) {
	if d.key == nil {
		return "", nil
	}
	return d.key.Digest(), func(host string) (*tls.Config, error) { return d.key.Prove(d.tls.Client(host), host), nil }
}

// Control returns the client by which replog opens a log. The control plane shows name to other users.
func (d *Daemons) Control(api *openapi.ClientWithResponses, name string) *control.Client {
	return control.New(api, name, 0).Proving(d.digest())
}

// Options adds the dialer of the daemons.
func (d *Daemons) Options(o replog.Options) replog.Options {
	o.Dial = d.dial
	return o
}

// ReadGrant returns the grant by which this program may read a log that another client writes, or "" if the daemons require
// none.
func (d *Daemons) ReadGrant(ctx context.Context, api *openapi.ClientWithResponses, log string) (string, error) {
	if d.key == nil {
		return "", nil
	}
	rsp, err := api.GrantReadWithResponse(ctx, log, openapi.ReadGrantRequest{ClientKey: d.digest()})
	if err == nil {
		err = openapi.Check(rsp)
	}
	if err != nil || rsp.JSON200 == nil {
		return "", err
	}
	return rsp.JSON200.Grant, nil
}
