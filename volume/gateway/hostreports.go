package gateway

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/admission"
)

const (
	ordersTime  = 30 * time.Second // a server holds a request for 20 s
	reportPause = 500 * time.Millisecond
	drainTime   = time.Second // then the gateway asks for orders, and confirms later
)

// Why the gateway of a published volume exits.
var (
	errUnpublished = errors.New("the volume is being unpublished")
	errReassigned  = errors.New("this agent no longer has the volume")
)

// hostReporter is how the gateway of a published volume talks to the control plane.
type hostReporter struct {
	*Cluster
	Hosting
	end     context.CancelCauseFunc
	gateway *openapi.HostedGateway // nil until the volume is open
	ticket  string
	cutOff  *cutOff
}

// send returns the present roster. It ends the gateway if the answer says so.
func (r *hostReporter) send(ctx context.Context, report openapi.PublicationReport) (now roster.Roster, ticket string, err error) {
	report.DaemonID, report.EntryID, report.Gateway, report.Ticket = r.DaemonID, r.EntryID, r.gateway, r.ticket
	report.Error, _ = r.cutOff.trouble()
	ctx = apiclient.Repeatable(ctx)
	if report.Wait {
		ctx = apiclient.WithTimeout(ctx, ordersTime)
	}
	orders, err := apicall.Answer[openapi.PublicationOrders](
		r.API.ReportPublicationWithResponse(ctx, r.VolumeID, report))
	if report.Change == nil && openapi.IsProblem(err, openapi.ProblemOtherHost) || r.gateway == nil && openapi.IsProblem(err, openapi.ProblemNotFound) {
		r.end(errReassigned) // an open volume that is not found may be newer than a restored etcd
	}
	if err != nil {
		return now, "", err
	}
	if orders.Stop {
		r.end(errUnpublished)
	}
	now, _ = apicall.RosterOf(&orders.Clients)
	now.Mappings = apicall.MappingsOf(orders.Mappings)
	return now, orders.Ticket, nil
}

// insist repeats a report until it is answered. No other report may be running.
//
// The report has the agent's watermark, since it may reach a rolled back etcd before any heartbeat. The gateway would
// take outdated clients from there, and later report them as those of a gateway that has outlasted the rollback.
func (r *hostReporter) insist(ctx context.Context) (roster.Roster, error) {
	for r.ticket = ""; ; { // without clients, the gateway has nothing to tell a restored etcd
		now, ticket, err := r.send(ctx, openapi.PublicationReport{EtcdMark: r.Watermark})
		if r.ticket = ticket; err == nil || wait.Sleep(ctx, reportPause) != nil {
			return now, cmp.Or(context.Cause(ctx), err)
		}
	}
}

// awaitEnd listens for the order to exit, while the volume is being opened.
func (r *hostReporter) awaitEnd(ctx context.Context) {
	for wait.Sleep(ctx, reportPause) == nil {
		_, _, _ = r.send(ctx, openapi.PublicationReport{})
	}
}

func (r *hostReporter) propose(ctx context.Context, known int64, action roster.Action, client string) (roster.Roster, error) {
	report := openapi.PublicationReport{Known: known, Change: &openapi.ClientChange{Action: openapi.ClientAction(action), Client: client}}
	switch action { // the API has these actions as refinements of the plain ones
	case "":
		report.Change = nil
	case roster.Suspend:
		report.Change.Action, report.Refined = openapi.ClientLeave, string(action)
	case roster.Claim:
		report.Change.Action, report.Refined = openapi.ClientEnter, string(action)
	default:
	}
	now, _, err := r.send(ctx, report)
	return now, err
}

// follow confirms each roster, and waits for the next, until ctx ends.
func (r *hostReporter) follow(ctx context.Context, g *admission.Gate) {
	for ctx.Err() == nil {
		begun := time.Now()
		changed, err := r.followOnce(ctx, g)
		if err != nil {
			r.Logger.Debug("the clients of the published volume were not reported; retrying", "err", err)
		}
		select {
		case <-time.After(reportPause - time.Since(begun)):
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (r *hostReporter) followOnce(ctx context.Context, g *admission.Gate) (changed <-chan struct{}, _ error) {
	draining, cancel := context.WithTimeout(ctx, drainTime)
	defer cancel()
	state, undrained := g.Drained(draining)
	report := openapi.PublicationReport{Known: state.Roster.Number}
	if undrained == nil {
		report.Clients = apicall.ClientsOf(state.Roster, state.Connections)
		if dormant := report.Clients.Dormant; len(dormant) > 0 {
			report.Dormant, report.Clients.Dormant = &dormant, nil
		}
		if mappings := apicall.AgentMappings(state.Roster.Mappings); len(mappings) > 0 {
			report.Mappings = &mappings
		}
	}
	now, _, err := r.send(ctx, report)
	if g.Obey(now); err != nil || undrained != nil {
		return state.Changed, errors.Join(err, undrained)
	}
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()
	defer wait.Background(ctx, func(ctx context.Context) {
		select {
		case <-state.Changed:
			interrupt()
		case <-ctx.Done():
		}
	})()
	now, _, _ = r.send(ctx, openapi.PublicationReport{Known: report.Known, Wait: true}) // the next report meets the same error
	g.Obey(now)
	return state.Changed, nil
}
