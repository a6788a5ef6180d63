package gateway

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/replog/logopen"
	"github.com/gravenio/graven/volume"
)

// An open waits until it is sure to have each acknowledged record. If replicas have lost such a record, their daemons
// are up and answer, so nothing else explains that wait. It has no end unless an unavailable replica has the record.

// LogDamage says that no replica that answers has an acknowledged record of a volume's log intact.
type LogDamage struct {
	Volume string
	LSN    uint64 // where the intact records end
	// Damaged and Away are daemons: those whose replicas have lost records, and those that don't answer.
	Damaged, Away []string
}

func (d *LogDamage) Error() string {
	return fmt.Sprintf("the log of volume %s is damaged on %s, and no other replica that answers has the "+
		"acknowledged writes from LSN %d on", d.Volume, strings.Join(d.Damaged, ", "), d.LSN)
}

// Remedy says what to do.
func (d *LogDamage) Remedy() string {
	giveUp := fmt.Sprintf("`graven volume recover %s` gives up these writes and all later ones", d.Volume)
	if len(d.Away) == 0 {
		return giveUp
	}
	return fmt.Sprintf("start %s: nothing is lost if a replica there is intact. "+
		"Otherwise stop the volume's gateway; %s", strings.Join(d.Away, ", "), giveUp)
}

// damageIn returns nil unless a loss is due to damage.
func damageIn(v *openapi.Volume, l core.Loss) *LogDamage {
	d := &LogDamage{Volume: v.Name, LSN: l.Last.LSN}
	for _, u := range l.Unknown {
		daemon := "the daemon of replica " + u.ID.String() // it is newer than the record
		for _, r := range v.Log.Replicas {
			if r.ReplicaID == u.ID.String() {
				daemon = r.DaemonID
			}
		}
		if u.Reason == nil {
			d.Damaged = append(d.Damaged, daemon)
		} else {
			d.Away = append(d.Away, daemon)
		}
	}
	return d.unlessIntact()
}

// reportedDamage is damageIn by what the daemons have reported.
func reportedDamage(v *openapi.Volume) *LogDamage {
	d, intactTail := &LogDamage{Volume: v.Name}, uint64(0)
	for _, r := range apicall.Members(&v.Log) {
		switch {
		case apicall.IsUnavailable(&r) || r.Reported == nil:
			d.Away = append(d.Away, r.DaemonID)
		case r.Reported.Suspect:
			d.Damaged, d.LSN = append(d.Damaged, r.DaemonID), max(d.LSN, uint64(r.Reported.TailLSN))
		default:
			intactTail = max(intactTail, uint64(r.Reported.TailLSN))
		}
	}
	if intactTail > d.LSN || len(d.Damaged)+len(d.Away) < int(v.Log.AckQuorum) {
		return nil
	}
	return d.unlessIntact()
}

func (d *LogDamage) unlessIntact() *LogDamage {
	if len(d.Damaged) == 0 {
		return nil
	}
	slices.Sort(d.Damaged)
	slices.Sort(d.Away)
	return d
}

// tellOfDamage returns a callback Options.AcceptLoss of replog that accepts nothing. It ends an open that would wait in
// vain, and explains one that may still succeed. The log offers a loss only once, so replicas that answer later are
// judged by their daemons' reports.
func (g *Gateway) tellOfDamage(end context.CancelCauseFunc) func(context.Context, core.Loss) bool {
	return func(ctx context.Context, l core.Loss) bool {
		for d, said := damageIn(&g.Record, l), ""; ; {
			switch {
			case d == nil:
			case len(d.Away) == 0:
				end(fault.WithHint(fault.Mark(d, volume.ErrDamaged), "%s", d.Remedy()))
				return false
			case d.Error() == said:
			case g.o.Mode == serve:
				said = d.Error()
				g.Logger.Error("the open waits for acknowledged writes", "err", d, "remedy", d.Remedy())
			default:
				said = d.Error()
				g.Feedback.Waiting(said + "; " + d.Remedy())
			}

			if wait.Sleep(ctx, logopen.NoteDelay) != nil {
				return false
			}
			d = nil
			if now, err := g.Find(ctx, g.Record.VolumeID); err == nil {
				d = reportedDamage(&now)
			}
		}
	}
}

// logCheckTime limits CheckLog, because a check must also work on a volume whose log is unavailable.
const logCheckTime = 45 * time.Second

// CheckLog returns the damage that keeps a volume's log from being opened, or nil. Only an open has all replicas read
// their records. If the log has a writer, that writer's open has done so, and the daemons have reported the result.
func (c *Cluster) CheckLog(ctx context.Context, v *openapi.Volume) (*LogDamage, error) {
	if v.State != openapi.VolumeIdle || v.Log.Writer != nil || v.Publication != nil || v.Log.Epoch == 0 {
		return reportedDamage(v), nil
	}
	isAvailable := func(r openapi.Replica) bool { return !apicall.IsUnavailable(&r) }
	if !slices.ContainsFunc(apicall.Members(&v.Log), isAvailable) {
		return nil, errors.New("no replica of its log is available")
	}
	ctx, cancel := context.WithTimeout(ctx, logCheckTime)
	defer cancel()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)

	r := replog.OpenRequest{ // any gateway takes the log over
		Log: v.Log.Name, Volume: true, Clone: v.ClonedFrom != nil, Recovering: true, KeepsClones: true,
	}
	o := replog.Options{ReplaceAfter: -1, Log: c.Logger, AcceptLoss: func(_ context.Context, l core.Loss) bool {
		if d := damageIn(v, l); d != nil {
			end(d)
		}
		end(errors.New("too few replicas of its log answer"))
		return false
	}}
	w, err := logopen.Open(ctx, logopen.For(c.API, c.Daemons, "check", r, o), c.Feedback.Waiting)
	if err == nil {
		logopen.Settle(ctx, w)
		err = w.Close()
	}
	if d, ok := errors.AsType[*LogDamage](context.Cause(ctx)); ok {
		return d, nil
	}
	if IsTakenOver(err) {
		return reportedDamage(v), nil
	}
	return nil, err
}
