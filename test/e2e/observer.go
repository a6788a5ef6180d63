package e2e

import (
	"context"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
)

// Observer reads from a cluster's API. It starts no process, so a test can call it in a loop.
type Observer struct {
	T   T
	API string
	own identity.Files
}

// Show returns an observer with the rights of the admin.
func (c *Dev) Show() Observer { return Observer{c.T, c.API, c.Own} }

// Show returns an observer of the site.
func (s *Site) Show() Observer { return Observer{T: s.T, API: s.API} }

func (o Observer) connect() *sdk.Cluster {
	o.T.Helper()
	c, err := sdk.Connect(sdk.Config{API: o.API, CA: o.own.CA, Cert: o.own.Cert, Key: o.own.Key, Via: "tcp", NoEnvironment: true})
	if err != nil {
		o.T.Fatalf("%v", err)
	}
	return c
}

// Client returns a connection that lasts until the test ends.
func (o Observer) Client() *sdk.Cluster {
	o.T.Helper()
	c := o.connect()
	o.T.Cleanup(c.Close)
	return c
}

// ask makes requests on a connection of their own, as a command does.
func (o Observer) ask(requests func(context.Context, *openapi.ClientWithResponses) error) error {
	o.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	c := o.connect()
	defer c.Close()
	return requests(ctx, c.API())
}

func (o Observer) ok(err error) {
	o.T.Helper()
	if err != nil {
		o.T.Fatalf("%v", err)
	}
}

// Status returns the cluster's status, and fails the test if the API refuses.
func (o Observer) Status() openapi.Status {
	o.T.Helper()
	s, err := o.tryStatus()
	o.ok(err)
	return s
}

// tryStatus returns the cluster's status, or the API's error.
func (o Observer) tryStatus() (s openapi.Status, err error) {
	err = o.ask(func(ctx context.Context, api *openapi.ClientWithResponses) error {
		rsp, err := apicall.Checked(api.GetStatusWithResponse(ctx))
		if err == nil {
			s = *rsp.JSON200
		}
		return err
	})
	return s, err
}

// Daemon returns a daemon, and fails the test if the API refuses.
func (o Observer) Daemon(id string) openapi.Daemon {
	o.T.Helper()
	d, err := o.TryDaemon(id)
	o.ok(err)
	return d
}

// TryDaemon returns a daemon, or the API's error.
func (o Observer) TryDaemon(id string) (d openapi.Daemon, err error) {
	err = o.ask(func(ctx context.Context, api *openapi.ClientWithResponses) error {
		rsp, err := apicall.Checked(api.GetDaemonWithResponse(ctx, id))
		if err == nil {
			d = *rsp.JSON200
		}
		return err
	})
	return d, err
}

// Volume returns a volume, and fails the test if the API refuses.
func (o Observer) Volume(name string) openapi.Volume {
	o.T.Helper()
	v, err := o.TryVolume(name)
	o.ok(err)
	return v
}

// TryVolume returns a volume, or the API's error.
func (o Observer) TryVolume(name string) (v openapi.Volume, err error) {
	err = o.ask(func(ctx context.Context, api *openapi.ClientWithResponses) error {
		rsp, err := apicall.Checked(api.GetVolumeWithResponse(ctx, name))
		if err == nil {
			v = *rsp.JSON200
		}
		return err
	})
	return v, err
}

// Log returns a log.
func (o Observer) Log(name string) (l openapi.Log) {
	o.T.Helper()
	o.ok(o.ask(func(ctx context.Context, api *openapi.ClientWithResponses) error {
		rsp, err := apicall.Checked(api.GetLogWithResponse(ctx, name))
		if err == nil {
			l = *rsp.JSON200
		}
		return err
	}))
	return l
}

// Daemons returns the first page of daemons, which has all daemons of a test.
func (o Observer) Daemons() (all []openapi.Daemon) {
	o.T.Helper()
	o.ok(o.ask(func(ctx context.Context, api *openapi.ClientWithResponses) error {
		rsp, err := apicall.Checked(api.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{}))
		if err == nil {
			all = rsp.JSON200.Items
		}
		return err
	}))
	return all
}
