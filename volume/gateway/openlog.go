package gateway

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/replog/logopen"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway/control"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// openLog opens the volume's log, which fences every earlier gateway.
func (g *Gateway) openLog(ctx context.Context) error {
	recovery := g.o.Recovery
	if recovery != nil && recovery.NewLog {
		if err := recovery.replaceLog(ctx, g); err != nil {
			return err
		}
	}
	short, err := g.planMemory()
	if err != nil {
		return err
	}
	writer, r := g.openRequest()
	open := logopen.For(g.logAPI(), g.Daemons, writer, r, replog.Options{ReplaceAfter: g.ReplaceAfter, NoDeferral: g.NoDeferral, Log: g.Logger, Short: short})
	open.Control, open.Options.Dial = recordedOpen{open.Control, g}, g.reach.watching(open.Options.Dial)
	open.Control = endIfDeleted{keptLease{open.Control, g.keepsLease}, g}
	if recovery != nil {
		open.AcceptLoss = func(quiet func(), refuse context.CancelCauseFunc) func(context.Context, core.Loss) bool {
			return recovery.acceptLoss(g, quiet, refuse)
		}
	}
	opening, end := context.WithCancelCause(ctx)
	defer end(nil)
	if recovery == nil && g.o.Mode != Background {
		open.Options.AcceptLoss = g.tellOfDamage(end)
	}
	if g.Owner != nil && recovery == nil { // a job that waits can be cancelled, and needs no slot
		var cancel context.CancelFunc
		opening, cancel = context.WithTimeout(opening, g.jobOpenTime())
		defer cancel()
	}
	g.writer, err = logopen.Open(opening, open, g.Feedback.Waiting)
	switch {
	case err != nil && errors.Is(context.Cause(opening), volume.ErrDamaged):
		return context.Cause(opening)
	case lockingJob(err) != "":
		return g.locked(ctx, err)
	case errors.Is(err, replog.ErrInUse):
		return g.inUse(ctx, err)
	case logopen.LacksReplicas(err) && g.o.Mode != serve && g.o.endRepair == nil && errors.Is(ctx.Err(), context.Canceled) && !errors.Is(err, ErrStalled):
		return context.Cause(ctx) // the replicas may have had no time to answer
	case logopen.LacksReplicas(err):
		return fault.WithHint(err, "restart those daemons; if too many are permanently lost, run `graven volume recover %s`, and add --new-log if all are", g.Record.Name)
	}
	return err
}

// openRequest returns the name and the request with which the gateway's mode opens the log.
func (g *Gateway) openRequest() (writer string, r replog.OpenRequest) {
	r = replog.OpenRequest{
		Log: g.Record.Log.Name, Volume: true, Clone: g.Record.ClonedFrom != nil, TakeoverFrom: g.lock.Last(g.Record.VolumeID).WriterID,
	}
	switch g.o.Mode {
	case serve:
		as := g.o.opening
		r.Host, r.HostEntry, r.Socket = g.Hostname, as.Entry, g.lock.Path()
		r.Writes, r.Takeover, r.TakeoverFrom = as.Writes, as.Takeover, cmp.Or(as.From, r.TakeoverFrom)
		return control.GatewayName, r
	case Background:
		r.Recovering = true // any gateway takes the log over
		if g.o.endRepair != nil {
			r.Role = apicall.RoleRepair
		} else if w := g.Record.Log.Writer; w != nil && w.Recovering && w.Name == CompactWriter {
			r.TakeoverFrom = w.WriterID // its job was displaced, or continues later
		}
		return g.o.Writer, r
	default:
		if g.Owner != nil && g.o.Mode == Command && !g.o.Locked {
			writer = g.yield(&r)
			return writer, r
		}
		r.KeepsClones, r.Rewrites = true, g.o.Mode == Rewrite
		return apicall.CommandWriter, r
	}
}

// recordedOpen records the writer in the lock file as soon as the control plane has granted the log. The replicas may take long to
// open, and a gateway that is killed meanwhile must not keep the next one out until its lease expires.
type recordedOpen struct {
	replog.Control
	g *Gateway
}

// Open implements replog.Control.
func (c recordedOpen) Open(ctx context.Context, r replog.OpenRequest) (replog.Grant, error) {
	// The control plane may have granted the log when a signal comes, so its answer gets a moment.
	asking, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = wait.Sleep(asking, time.Second); cancel() })()
	grant, err := c.Control.Open(asking, r)
	if err != nil {
		return grant, err
	}
	if c.g.o.Mode == serve && c.g.o.server.Disk != nil {
		c.g.o.server.Disk.Granted(grant.Term.Epoch)
	}
	if err := c.g.lock.Update(c.g.Record.VolumeID, func(r *socket.Record) { r.WriterID = grant.Writer }); err != nil {
		return replog.Grant{}, errors.Join(err, c.Close(ctx, grant)) // else the next gateway would have to wait for the lease
	}
	return grant, nil
}

// fenceTime is how long Fence waits for replicas.
const fenceTime = 20 * time.Second

// Fence opens and closes a volume's log as the gateway of a listed host would.
func (c *Cluster) Fence(ctx context.Context, v *openapi.Volume, writer, host, entry string) error {
	ctx, cancel := context.WithTimeout(ctx, fenceTime)
	defer cancel()
	r := replog.OpenRequest{Log: v.Log.Name, Volume: true, Clone: v.ClonedFrom != nil, Host: host, HostEntry: entry}
	w, err := logopen.Open(ctx, logopen.For(c.API, c.Daemons, writer, r, replog.Options{ReplaceAfter: -1}), c.Feedback.Waiting)
	if err != nil {
		return err
	}
	logopen.Settle(ctx, w)
	return w.Close()
}
