package manage

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/freeze"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// A freeze is an improvement, and its failure never costs a snapshot. A gateway pauses for an ID that says frozen only
// while its guest is frozen, so the ID is true. The freezer on the guest's host ends each freeze by itself, so this
// job may stop anywhere.

// maxFreezeError is the limit of the API, in bytes.
const maxFreezeError = 1024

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
	j.thaw(ctx, served)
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

// freeze repeats its step, because a server waits less long for a gateway than a guest may take.
func (c *groupMember) freeze(ctx context.Context) error {
	if len(c.volume.Hosts) > 1 {
		return errors.New("the guest was migrating, so it was not frozen") // no hook could thaw it on the other host
	}
	for begun := time.Now(); ; {
		_, err := c.step(ctx, openapi.SnapshotTaskFreeze)
		if !openapi.IsProblem(err, openapi.ProblemGatewaySilent) || time.Since(begun) > freeze.HookTime {
			return err
		}
	}
}

func (*job) thaw(ctx context.Context, served []*groupMember) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), freeze.HookTime)
	defer cancel()
	_ = inParallel(served, func(c *groupMember) error { // each member keeps its error
		_, err := c.step(ctx, openapi.SnapshotTaskThaw)
		c.isThawed = c.freezeError == nil && err == nil // the gateway reports a failure
		return nil
	})
}

// reportFreeze raises or clears the alarm. A freeze with a thaw also clears an alarm that a former gateway has left.
func (j *job) reportFreeze(ctx context.Context, c *groupMember) {
	var text string
	if c.freezeError != nil {
		text = words.Clip(causeOf(c.freezeError), maxFreezeError)
		c.Feedback.Warnf("volume %s: %s", c.volume.Name, text)
	}
	report := openapi.ReportProtectionRequest{FreezeError: &text}
	was := cmp.Or(c.volume.Protection, &openapi.Protection{})
	if c.isThawed && was.ThawError != "" {
		report.ThawError = new("")
	} else if text == was.FreezeError {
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
			return "its gateway " + strings.TrimSuffix(cause, ": conflict")
		}
	}
	return err.Error()
}
