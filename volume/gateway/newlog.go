package gateway

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// answerTime is how long the replicas of a log may take to answer before they count as lost: several attempts to connect.
const answerTime = 10 * time.Second

// ErrReplicaLeft means that a volume's log was not replaced, because the log can be opened.
var ErrReplicaLeft = errors.New("a replica of the volume's log is left")

// Why else the search for a replica has ended.
var (
	errNoneOfUse = errors.New("the log can't continue with the replicas that are left")
	errNoAnswer  = errors.New("no replica answers")
)

// replaceLog gives the volume a new log if no replica of the present log is left.
func (r *Recovery) replaceLog(ctx context.Context, g *Gateway) error {
	if err := r.searchReplicas(ctx, g); err != nil {
		return err
	}
	old := &g.Record.Log
	var daemons []string
	for _, m := range apicall.Members(old) {
		daemons = append(daemons, m.DaemonID)
	}
	g.Feedback.Infof("The volume's log, with replicas on %s, can't be opened any more. A new log takes its place. Writes that only the old log had are permanently lost, even if its replicas return.",
		words.List(daemons))
	if g.Record.Unreconciled && apicall.InCluster(&g.Record) {
		g.Feedback.Infof("etcd was restored, so only the agents know all parts of the volume. First start every agent with a store disk that is not lost, also those that joined after the backup.")
	}
	if err := r.Confirm(ctx, g.Record.Name, LosesLog); err != nil {
		return err
	}
	if err := g.refuseTwin(ctx); err != nil {
		return err
	}
	key := uuid.NewString()
	now, err := apicall.Answer[openapi.Volume](g.API.ReplaceVolumeLogWithResponse(ctx, g.Record.VolumeID,
		&openapi.ReplaceVolumeLogParams{IdempotencyKey: &key}, openapi.ReplaceVolumeLogRequest{LogID: old.LogID}))
	if err != nil {
		return fmt.Errorf("replace the log of volume %s: %w", g.Record.Name, err)
	}
	g.Record = now
	r.replaced = true
	return nil
}

// searchReplicas returns an error if the volume can be recovered with a replica of its log, or if that can't be known.
func (r *Recovery) searchReplicas(ctx context.Context, g *Gateway) error {
	defer g.Feedback.TrackText(feedback.Search, "looking for replicas of the volume's log")()
	searching, end := context.WithCancelCause(ctx)
	defer end(nil)
	var silent []string // the replicas that have not answered
	for _, m := range apicall.Members(&g.Record.Log) {
		silent = append(silent, m.ReplicaID)
	}
	o := replog.Options{ReplaceAfter: -1, Log: g.Logger, AcceptLoss: func(_ context.Context, l core.Loss) bool {
		if l.Trim <= l.Last.LSN {
			end(ErrReplicaLeft)
			return false
		}
		silent = nil
		for _, u := range l.Unknown {
			if u.Reason != nil {
				silent = append(silent, u.ID.String())
			}
		}
		end(errNoneOfUse)
		return false
	}}
	c := timedOpen{g.Daemons.Control(g.API, "volume recover"), func() { time.AfterFunc(answerTime, func() { end(errNoAnswer) }) }}
	req := replog.OpenRequest{Log: g.Record.Log.Name, Volume: true, Clone: g.Record.ClonedFrom != nil, TakeoverFrom: g.lock.Last(g.Record.VolumeID).WriterID}
	w, err := replog.Open(searching, c, req, g.Daemons.Options(o))
	if err == nil {
		err = errors.Join(ErrReplicaLeft, w.Close())
	}
	switch cause := context.Cause(searching); {
	case errors.Is(err, ErrReplicaLeft), errors.Is(cause, ErrReplicaLeft):
		return fault.WithHint(fmt.Errorf("%w: nothing was changed", ErrReplicaLeft), "`graven volume recover %s` without --new-log loses less", g.Record.Name)
	case errors.Is(err, replog.ErrInUse):
		return g.inUse(ctx, err)
	case openapi.IsProblem(err, openapi.ProblemSetBehind): // the control plane would have adopted a newer set with a quorum
		g.Feedback.Infof("The log got other replicas after etcd's backup, and too few of them are left. Start their daemons if you can.")
		return nil
	case errors.Is(err, core.ErrSetBehind): // replicas have answered that know a newer set
	case errors.Is(cause, errNoneOfUse), errors.Is(cause, errNoAnswer):
		return g.wantUnavailable(ctx, silent)
	}
	return fmt.Errorf("look for replicas of the log of volume %s: %w", g.Record.Name, err)
}

// timedOpen calls granted when the control plane has granted the log, and the replicas are asked.
type timedOpen struct {
	replog.Control
	granted func()
}

// Open implements replog.Control.
func (c timedOpen) Open(ctx context.Context, r replog.OpenRequest) (replog.Grant, error) {
	grant, err := c.Control.Open(ctx, r)
	if err == nil {
		c.granted()
	}
	return grant, err
}

// wantUnavailable returns an error if any of these replicas, which do not answer this host, is available to the control plane.
func (g *Gateway) wantUnavailable(ctx context.Context, replicas []string) error {
	v, err := g.Find(ctx, g.Record.VolumeID)
	if err != nil {
		return err
	}
	var here []string
	for _, m := range apicall.Members(&v.Log) {
		if slices.Contains(replicas, m.ReplicaID) && !apicall.IsUnavailable(&m) {
			here = append(here, m.DaemonID)
		}
	}
	if len(here) == 0 {
		return nil
	}
	return fault.WithHint(fmt.Errorf("the replicas of the volume's log on %s do not answer this host, but their daemons are up: nothing was changed", words.List(here)),
		"check the network between them and this host; if these replicas are permanently lost, stop their daemons")
}
