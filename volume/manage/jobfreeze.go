package manage

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway/freeze"
)

// A freeze is an improvement, and its failure never costs a snapshot. A gateway pauses for an ID that says frozen only
// while its guest is frozen, so the ID is true. Only the thaw shows whether the guest has ended the freeze by itself;
// unless the thaw confirms the freeze, the job takes other snapshots. The freezer on the guest's host ends each freeze,
// so this job may stop anywhere.

const (
	// maxFreezeError is the limit of the API, in bytes.
	maxFreezeError = 1024
	// guestTime is added to a job's deadline, so that a slow guest leaves time for the snapshots after the thaw.
	guestTime = 2*freeze.HookTime + freeze.ThawTime
	// thawGrace is how long a job that must stop gives its gateways to begin the thaw.
	thawGrace = time.Second
)

func (j *job) freezes() bool { return j.Job.Policy != nil && j.Job.Policy.Freeze }

// snapshotFrozen takes a group's snapshots, if possible while the guests of its served volumes are frozen.
func (j *job) snapshotFrozen(ctx context.Context, group []*groupMember) error {
	served := slices.DeleteFunc(slices.Clone(group), func(c *groupMember) bool { return c.opened != nil })
	_ = inParallel(served, func(c *groupMember) error { // each member keeps its error
		c.freezeError = c.freeze(ctx)
		return nil
	})
	var frozen []*groupMember
	for _, c := range served {
		if c.freezeError == nil {
			c.id, frozen = imported.Frozen(c.id), append(frozen, c)
		}
	}

	err := snapshotTogether(ctx, group)
	if doubt := j.thaw(ctx, served); doubt != nil && err == nil {
		// The first error decides whether the job is repeated, which it must be while a frozen snapshot remains.
		err = errors.Join(inParallel(group, func(c *groupMember) error { return c.discard(ctx) }), doubt)
	}
	if err != nil && len(frozen) > 0 && !slices.ContainsFunc(group, (*groupMember).mayExist) {
		for _, c := range frozen { // a freeze may have lapsed
			c.freezeError = cmp.Or(c.freezeError, err)
		}
		for i, c := range group {
			c.id = idOfAttempt(j.Job.Volumes[i].SnapshotID, -j.Job.Attempts) // no other attempt has these IDs
		}
		err = snapshotTogether(ctx, group)
	}
	for _, c := range group {
		j.reportFreeze(ctx, c)
	}
	return err
}

func (c *groupMember) mayExist() bool { return c.begun }

// discard deletes the snapshot that was just taken.
func (c *groupMember) discard(ctx context.Context) (err error) {
	if c.opened != nil {
		err = c.opened.DeleteSnapshot(ctx, format.ID(c.id))
	} else {
		_, err = c.step(ctx, openapi.SnapshotTaskAbort)
	}
	c.begun = err != nil
	return err
}

func (c *groupMember) freeze(ctx context.Context) error {
	if len(c.volume.Hosts) > 1 {
		return errors.New("the guest was migrating, so it was not frozen") // no hook could thaw it on the other host
	}
	return c.guestStep(ctx, openapi.SnapshotTaskFreeze, freeze.HookTime)
}

// guestStep repeats a step for a time, because a server waits less long for a gateway than a guest may take.
func (c *groupMember) guestStep(ctx context.Context, kind openapi.SnapshotTaskKind, limit time.Duration) error {
	for begun := time.Now(); ; {
		_, err := c.step(ctx, kind)
		if !openapi.IsProblem(err, openapi.ProblemGatewaySilent) || time.Since(begun) > limit {
			return err
		}
	}
}

// thaw returns an error unless each freeze is known to have lasted. The gateway reports a guest that stays frozen.
//
// A job that must stop only hands the thaw over. Its owner may be one of the gateways, which then answers no more, and
// closes its volume only after the job has ended.
func (*job) thaw(working context.Context, served []*groupMember) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(working), freeze.ThawTime)
	defer cancel()
	defer context.AfterFunc(working, func() {
		_ = wait.Sleep(ctx, thawGrace)
		cancel()
	})()

	return inParallel(served, func(c *groupMember) error {
		if c.freezeError != nil { // no snapshot depends on the answer
			_, _ = c.step(ctx, openapi.SnapshotTaskThaw)
			return nil
		}
		err := c.guestStep(ctx, openapi.SnapshotTaskThaw, freeze.ThawTime)
		c.isThawed = err == nil
		return err
	})
}

// reportFreeze raises or clears the alarm. A freeze with a thaw also clears an alarm that a former gateway has left.
func (j *job) reportFreeze(ctx context.Context, c *groupMember) {
	var text string
	if c.freezeError != nil {
		text = words.Clip(causeOf(c.freezeError), maxFreezeError)
		c.Feedback.Warnf("volume %s: %s", c.volume.Name, text)
	}
	if freeze.IsExempt(text) { // its operator wants that
		text = ""
	}
	report := openapi.ReportProtectionRequest{FreezeError: &text}
	was := cmp.Or(c.volume.Protection, &openapi.Protection{})
	if c.isThawed && was.ThawError != "" {
		report.ThawError = new("")
	} else if text+was.FreezeError == "" { // a repeated error counts, too: the alarm depends on its time
		return
	}
	if err := (&siteVolume{m: j.Manager, id: c.volume.VolumeID}).Report(ctx, report); err != nil {
		c.Feedback.Warnf("the alarm about the freeze of volume %s is out of date: %v", c.volume.Name, err)
	}
}

// causeOf returns a gateway's words without those that the API has put around them.
func causeOf(err error) string {
	if p, ok := errors.AsType[*openapi.ProblemError](err); ok {
		if _, cause, ok := strings.Cut(p.Problem.Detail, ": its gateway "); ok {
			cause = strings.TrimSuffix(cause, ": conflict")
			if freeze.HasLapsed(cause) { // the thaw has only found that out
				return strings.TrimPrefix(cause, "could not thaw the guest: ")
			}
			return "its gateway " + cause
		}
	}
	return err.Error()
}
