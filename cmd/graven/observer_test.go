package main

import (
	"context"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
)

// observer reads from a cluster's API. It starts no process, so a test can call it in a loop.
type observer struct {
	t   tester
	api string
	own identity.Files
}

// show returns an observer with the rights of the admin.
func (c *cluster) show() observer { return observer{c.t, c.api, c.own} }

// show returns an observer of the site.
func (s *site) show() observer { return observer{t: s.t, api: s.api} }

func (o observer) connect() *sdk.Cluster {
	o.t.Helper()
	c, err := sdk.Connect(sdk.Config{API: o.api, CA: o.own.CA, Cert: o.own.Cert, Key: o.own.Key, Via: "tcp", NoEnvironment: true})
	if err != nil {
		o.t.Fatalf("%v", err)
	}
	return c
}

// client returns a connection that lasts until the test ends.
func (o observer) client() *sdk.Cluster {
	o.t.Helper()
	c := o.connect()
	o.t.Cleanup(c.Close)
	return c
}

// ask makes requests on a connection of their own, as a command does.
func (o observer) ask(requests func(context.Context, *openapi.ClientWithResponses) error) error {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	c := o.connect()
	defer c.Close()
	return requests(ctx, c.API())
}

func (o observer) ok(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatalf("%v", err)
	}
}

// status returns the cluster's status, and fails the test if the API refuses.
func (o observer) status() openapi.Status {
	o.t.Helper()
	s, err := o.tryStatus()
	o.ok(err)
	return s
}

// tryStatus returns the cluster's status, or the API's error.
func (o observer) tryStatus() (s openapi.Status, err error) {
	err = o.ask(func(ctx context.Context, api *openapi.ClientWithResponses) error {
		rsp, err := apicall.Checked(api.GetStatusWithResponse(ctx))
		if err == nil {
			s = *rsp.JSON200
		}
		return err
	})
	return s, err
}

// daemon returns a daemon, and fails the test if the API refuses.
func (o observer) daemon(id string) openapi.Daemon {
	o.t.Helper()
	d, err := o.tryDaemon(id)
	o.ok(err)
	return d
}

// tryDaemon returns a daemon, or the API's error.
func (o observer) tryDaemon(id string) (d openapi.Daemon, err error) {
	err = o.ask(func(ctx context.Context, api *openapi.ClientWithResponses) error {
		rsp, err := apicall.Checked(api.GetDaemonWithResponse(ctx, id))
		if err == nil {
			d = *rsp.JSON200
		}
		return err
	})
	return d, err
}

// volume returns a volume, and fails the test if the API refuses.
func (o observer) volume(name string) openapi.Volume {
	o.t.Helper()
	v, err := o.tryVolume(name)
	o.ok(err)
	return v
}

// tryVolume returns a volume, or the API's error.
func (o observer) tryVolume(name string) (v openapi.Volume, err error) {
	err = o.ask(func(ctx context.Context, api *openapi.ClientWithResponses) error {
		rsp, err := apicall.Checked(api.GetVolumeWithResponse(ctx, name))
		if err == nil {
			v = *rsp.JSON200
		}
		return err
	})
	return v, err
}

// log returns a log.
func (o observer) log(name string) (l openapi.Log) {
	o.t.Helper()
	o.ok(o.ask(func(ctx context.Context, api *openapi.ClientWithResponses) error {
		rsp, err := apicall.Checked(api.GetLogWithResponse(ctx, name))
		if err == nil {
			l = *rsp.JSON200
		}
		return err
	}))
	return l
}

// daemons returns the first page of daemons, which has all daemons of a test.
func (o observer) daemons() (all []openapi.Daemon) {
	o.t.Helper()
	o.ok(o.ask(func(ctx context.Context, api *openapi.ClientWithResponses) error {
		rsp, err := apicall.Checked(api.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{}))
		if err == nil {
			all = rsp.JSON200.Items
		}
		return err
	}))
	return all
}
