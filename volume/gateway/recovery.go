package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/replog/logopen"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
)

// Loss names what a recovery is about to give up.
type Loss int

const (
	// LosesWrites gives up the newest writes.
	LosesWrites Loss = iota
	// LosesLog replaces the log, and gives up the writes that only the log had.
	LosesLog
	// LosesMore gives up the newest writes after the log was replaced.
	LosesMore
	// LosesUnstored continues from an intact store without the writes that the log has lost. Only a
	// strict recovery names this loss.
	LosesUnstored
)

// Recovery is one recovery of a volume that can't be opened any more.
type Recovery struct {
	NewLog bool           // replaces a log that has lost all its replicas
	Zone   *time.Location // of the times in messages

	// Strict has Confirm called for each step, also after a loss was confirmed.
	Strict bool
	// Confirm is called before data is given up. Its error ends the recovery.
	Confirm func(ctx context.Context, volume string, loss Loss) error

	// Found is the disk that was recovered from the store; nil if the store and the log fit together.
	Found *volume.Recovery

	confirmed atomic.Bool
	replaced  bool // the volume has a new log
}

// Changed reports whether the recovery has given anything up.
func (r *Recovery) Changed() bool { return r.Found != nil || r.replaced || r.confirmed.Load() }

func (r *Recovery) confirm(ctx context.Context, g *Gateway) error {
	switch {
	case r.Strict:
	case r.confirmed.Load():
		return nil
	case r.replaced:
		return r.Confirm(ctx, g.Record.Name, LosesMore)
	}
	return r.Confirm(ctx, g.Record.Name, LosesWrites)
}

// acceptLoss returns the callback Options.AcceptLoss of replog: the volume's log is opened though too few replicas are left. refuse ends the open.
func (r *Recovery) acceptLoss(g *Gateway, before func(), refuse context.CancelCauseFunc) func(context.Context, core.Loss) bool {
	return func(ctx context.Context, l core.Loss) bool {
		before()
		if l.Trim > l.Last.LSN {
			refuse(&logopen.RefusedLoss{Text: "the remaining replicas of the volume's log end before the log begins: another replica is needed; nothing was changed. " +
				"If the others are permanently lost, add --new-log"})
			return false
		}
		g.Feedback.Infof("Too few replicas of the volume's log are left. Writes that only the other replicas had are permanently lost, even if those replicas return: %s.",
			words.Count(uint64(len(l.Unknown)), "replica"))
		if err := r.confirm(ctx, g); err != nil {
			refuse(&logopen.RefusedLoss{Text: err.Error()})
			return false
		}
		r.confirmed.Store(true)
		return true
	}
}

// giveUpCopies returns the callback Options.GiveUp of package mirror: the volume goes on without its only complete copies.
func (r *Recovery) giveUpCopies(g *Gateway) func(context.Context, []mirror.Copy) error {
	return func(ctx context.Context, lost []mirror.Copy) error {
		hosts := make([]string, len(lost))
		for i := range lost {
			hosts[i] = lost[i].Daemon
		}
		without := "the disk is recovered from the other copies. Data that only the missing copies had is permanently lost, even if they return."
		if len(lost) == 0 || partid.Of(lost[0].ID.String()) != partid.First {
			without = "this part of the volume is recovered from its other copies, if it has any. Blocks that only the missing copies had can't be read until they are written again."
		}
		which := "The only complete copies of the volume's data"
		if len(lost) > 0 && !slices.ContainsFunc(lost, func(c mirror.Copy) bool { return c.Complete }) {
			which = "Copies that may have the volume's newest data"
		}
		g.Feedback.Infof("%s are on %s, and can't be read. Start these daemons if you can: then nothing is lost.\nWithout them, %s",
			which, cmp.Or(strings.Join(hosts, ", "), "unknown daemons"), without)
		if err := r.confirm(ctx, g); err != nil {
			return err
		}
		r.confirmed.Store(true)
		return nil
	}
}

// checkClonesKept returns an error if the recovered volume would lose objects that its clones need.
func checkClonesKept(ctx context.Context, g *Gateway, found *volume.Recovery) error {
	v, err := g.Find(ctx, g.Record.VolumeID)
	v.Clones = slices.DeleteFunc(v.Clones, func(c openapi.Clone) bool {
		id, _ := format.ParseID(c.VolumeID)
		return !c.Held || found.Keeps(id)
	})
	if err != nil || len(v.Clones) == 0 {
		return err
	}
	return fault.WithHint(fmt.Errorf("volume %s was not recovered: its newest checkpoint is lost, "+
		"and with an older one it could delete objects that its clones need: %s", v.Name, apicall.CloneNames(&v)),
		"put that checkpoint back from the store's backup; or copy these clones to new volumes (`graven volume export`), delete them, and repeat the command")
}

// run finds the newest crash-consistent image in the store, and makes that image the disk. why is the error of the open.
func (r *Recovery) run(ctx context.Context, g *Gateway, o volume.Options, why error) error {
	if g.Record.ClonedFrom != nil {
		o.Origin = &volume.Origin{}
	}
	found, err := volume.FindRecovery(ctx, o, RecordedCheckpoint(&g.Record))
	if err == nil {
		err = checkClonesKept(ctx, g, found)
	}
	if err != nil {
		return err
	}
	when := "its first writes"
	if !found.Since.IsZero() {
		when = "all writes and snapshots up to " + words.TimeIn(found.Since, r.Zone)
	}
	g.Feedback.Infof("The store has a crash-consistent image of the disk: with %s, and with those in %s.", when, words.Count(uint64(found.Segments), "later object"))
	if found.Damaged != nil {
		g.Feedback.Infof("What came next is damaged: %v", found.Damaged)
	}
	if found.Missing > 0 {
		g.Feedback.Infof("%s missing in the store: their blocks can't be read until they are put back, or written again.", words.Count(uint64(found.Missing), "object"))
	}
	if r.Strict && !errors.Is(why, volume.ErrDamaged) && found.Damaged == nil && found.Missing == 0 {
		err = r.Confirm(ctx, g.Record.Name, LosesUnstored)
	} else {
		err = r.confirm(ctx, g)
	}
	if err != nil {
		return err
	}
	r.Found = found
	if err := found.Apply(ctx); err != nil {
		return err
	}
	what := "the volume's disk was recovered from its store: with " + when + "; what was written later is lost"
	if err := r.record(ctx, g, "disk", what); err != nil {
		g.Logger.Warn("the journal does not have this recovery", "err", err)
	}
	return nil
}

// record writes a step of the recovery to the control plane's journal.
func (r *Recovery) record(ctx context.Context, g *Gateway, step, what string) error {
	grant := g.writer.Grant()
	key := fmt.Sprintf("%s-%s-%d", step, grant.Log, grant.Term.Epoch)
	_, err := apicall.Checked(g.API.RecordLogEventWithResponse(ctx, grant.Log.String(), &openapi.RecordLogEventParams{IdempotencyKey: &key}, openapi.RecordLogEventRequest{
		WriterID: grant.Writer, Epoch: int64(grant.Term.Epoch), Nonce: fmt.Sprintf("%016x", grant.Term.Nonce), Kind: openapi.RecordDataLossAccepted, Detail: what,
	}))
	return err
}
