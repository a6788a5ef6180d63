package doctorcmd

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/clustercmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
)

// cluster checks each API server, and then the address of each daemon.
func (d *doctor) cluster(ctx context.Context) {
	endpoints, err := ui.ParseEndpoints(d.Endpoints)
	if err != nil {
		d.fail("API", err, "")
		return
	}
	o, err := d.APIOptions(endpoints, nil)
	if err != nil {
		d.fail("API", err, "")
		return
	}
	o.Timeout = doctorPatience
	var working *openapi.ClientWithResponses
	var cluster string
	for _, e := range endpoints {
		client, err := apiclient.New([]string{e}, o)
		if err != nil {
			d.fail("API "+e, err, "")
			continue
		}
		defer client.Close()
		if id := d.server(ctx, e, client.API()); id != "" {
			working, cluster = client.API(), id
		}
	}
	if working == nil {
		d.add(checkUnchecked, "daemons", "no API server lists them", "")
		return
	}
	d.daemons(ctx, working, cluster)
}

// doctorPatience is how long a server or a daemon may take to answer.
const doctorPatience = 5 * time.Second

// server checks one API server and returns the ID of its cluster, or "" if it can't be used.
func (d *doctor) server(ctx context.Context, url string, api *openapi.ClientWithResponses) string {
	check := "API " + url
	sent := time.Now()
	rsp, err := api.GetStatusWithResponse(ctx)
	if rsp != nil && rsp.HTTPResponse != nil {
		d.clock(url, rsp.HTTPResponse.Header.Get("Date"), sent, time.Now())
	}
	if rsp, err = apicall.Checked(rsp, err); err != nil {
		d.fail(check, err, "")
		return ""
	}
	s, err := apicall.Decoded[openapi.Status](rsp.Body)
	if err != nil {
		d.fail(check, err, "check the address: another program answers there")
		return ""
	}
	if !s.Ready {
		d.add(checkFailed, check, "the server is not ready", "check its connection to etcd: run `graven doctor server` on its host")
		return ""
	}
	d.ok(check, "ready, version %s", release.Number(s.Version))
	d.masterKeys(ctx, url, api)
	d.isManaged = d.isManaged || s.Managed
	return s.ClusterID
}

// daemons connects to the address that each daemon has registered.
func (d *doctor) daemons(ctx context.Context, api *openapi.ClientWithResponses, cluster string) {
	list, err := ui.AllItems[openapi.DaemonList](func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Continue: from, Limit: limit})
	})
	if err != nil {
		d.fail("daemons", err, "")
		return
	}
	if len(list.Items) == 0 {
		d.add(checkWarning, "daemons", "none has registered", "start an agent on each host that stores replicas")
		return
	}
	if slices.ContainsFunc(list.Items, func(of openapi.Daemon) bool { return of.DaemonID == d.creates }) {
		d.add(checkFailed, "ID of the daemon", fmt.Sprintf("daemon %s exists, with another pool than the new one", d.creates),
			"set --id to a name that no daemon has had, or --dir or --pool to where that daemon's pool is")
	}
	id, err := uuid.Parse(cluster)
	if err != nil {
		d.add(checkUnchecked, "daemons", "the server does not know its cluster's ID yet", "repeat the command")
		return
	}
	reach, err := d.Daemons(ui.TransportFlags{Via: string(verbs.TCP)})
	if err != nil {
		d.fail("daemons", err, "")
		return
	}
	dial := reach.Options(replog.Options{}).Dial
	errs := make([]error, len(list.Items))
	turns := make(chan struct{}, 16)
	var wg sync.WaitGroup
	for i := range list.Items {
		wg.Go(func() {
			turns <- struct{}{}
			defer func() { <-turns }()
			errs[i] = Greet(ctx, dial, &list.Items[i], format.ID(id))
		})
	}
	wg.Wait()
	for i := range list.Items {
		d.daemon(&list.Items[i], errs[i])
	}
}

func (d *doctor) daemon(of *openapi.Daemon, err error) {
	check, remove := "daemon "+of.DaemonID, "graven daemon rm "
	if d.isManaged { // it takes a daemon's ID for the host
		remove = "graven cluster remove "
	}
	switch {
	case err == nil:
		d.ok(check, "answers at %s", clustercmd.DaemonAddress(of))
	case of.State == openapi.DaemonDown:
		d.fail(check, fmt.Errorf("is down, and does not answer at %s: %w", clustercmd.DaemonAddress(of), err),
			"start its agent; if its host is permanently lost, give it up with `"+remove+of.DaemonID+" --lost`")
	default:
		d.fail(check, fmt.Errorf("can't be used at %s: %w", clustercmd.DaemonAddress(of), err),
			"start its agent if it does not run; or correct its --advertise, its certificate, or the network and firewall between this host and it")
	}
}

// otherDaemon matches the daemon that a refusal names. The wire protocol has the daemon's ID only
// in the refusal's text.
var otherDaemon = regexp.MustCompile(`\bdaemon ([a-z0-9][a-z0-9._-]*)`)

// Greet asks a daemon for a replica that does not exist. Its refusal proves that it answers.
func Greet(ctx context.Context, dial replog.Dialer, of *openapi.Daemon, cluster format.ID) error {
	ctx, cancel := context.WithTimeout(ctx, doctorPatience)
	defer cancel()
	s, _, err := dial(ctx, clustercmd.DaemonAddress(of), rdmaio.Hello{Cluster: cluster, Replica: format.ID(uuid.New()), ReadOnly: true, Daemon: of.DaemonID}, rdmaio.Events{})
	switch {
	case err == nil:
		return s.Close()
	case errors.Is(err, rdmaio.ErrGrant):
		return nil // with TLS a daemon asks for the grant first; its certificate was checked
	case errors.Is(err, rdmaio.ErrUnknownLog):
		if m := otherDaemon.FindStringSubmatch(err.Error()); m != nil && m[1] != of.DaemonID {
			return fmt.Errorf("daemon %s answers there", m[1])
		}
		return nil
	}
	return err
}
