package server

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// copyAlarms returns the alarms about degraded volumes on the cluster's own disks: unavailable has those without any
// complete copy.
func copyAlarms(all []store.WeakCopies) (unavailable, weak []alarm) {
	for i := range all {
		if a := copyAlarm(&all[i]); a.Kind == openapi.AlarmVolumeUnavailable {
			unavailable = append(unavailable, a)
		} else {
			weak = append(weak, a)
		}
	}
	return withClones(unavailable, all), withClones(weak, all)
}

// copyTally sorts the copies of a degraded volume.
type copyTally struct {
	at, others, causes          []string // the daemons whose copies count, why the others don't, and the daemons that are down or have a failed disk
	filling, lacking, misplaced bool
	down, failed                bool // why copies are unavailable
}

func tally(copies []store.VolumeCopy) (t copyTally) {
	for i := range copies {
		c := &copies[i]
		if c.Counts {
			t.at = append(t.at, c.DaemonID)
			continue
		}
		t.others = append(t.others, copyText(c))
		switch {
		case !c.AtHand():
			t.causes = append(t.causes, c.DaemonID)
			t.down, t.failed = t.down || c.State == store.CopyDown, t.failed || c.State == store.CopyFailed
		case !c.Complete:
			t.filling = t.filling || c.State == store.CopyOK
		case c.Missing > 0:
			t.lacking = true
		default:
			t.misplaced = true
		}
	}
	return t
}

// revival says what brings the unavailable copies back. forAgents is the remedy for agents that are down.
func (t *copyTally) revival(forAgents string) string {
	const forDisks = "mount or repair each failed disk"
	switch {
	case t.failed && t.down:
		return forDisks + ", or " + forAgents
	case t.failed:
		return forDisks
	}
	return forAgents
}

func copyAlarm(w *store.WeakCopies) alarm {
	t := tally(w.Copies)
	kind, detail, why := openapi.AlarmVolumeCopies, "", strings.Join(t.others, "; ")
	switch {
	case !w.Known:
		detail = fmt.Sprintf("%s: none of its copies is known to be complete (%s): a gateway, or an agent with a copy, checks them as soon as it serves the volume", w.Title, why)
	case t.misplaced:
		detail = fmt.Sprintf("%s has %d of %d independent copies (%s): %s", w.Title, len(t.at), w.Wanted, why, misplacedRemedy(w, &t))
	case len(t.at) == 0 && t.lacking:
		detail = fmt.Sprintf("%s: no copy that can be read has all its objects (%s): each object is repaired from any copy that has it, so start the agents that are down, "+
			"and do not give their disks up; `graven volume check` lists the objects that no copy has", w.Title, why)
	case t.lacking:
		detail = fmt.Sprintf("%s has only %s (%s): the missing objects are being copied", w.Title, completeText(t.at, w.Wanted), why)
	case len(t.at) == 0:
		kind = openapi.AlarmVolumeUnavailable
		detail = fmt.Sprintf("%s: no complete copy can be read (%s): %s", w.Title, why,
			t.revival("start these agents again, or let others have their disks (`graven store release`)"))
	default:
		detail = fmt.Sprintf("%s has only %s%s: %s", w.Title, completeText(t.at, w.Wanted), prefixed(" (", why, ")"), copyRemedy(w, &t))
	}
	a := newAlarm(kind, detail)
	a.VolumeID, a.Volume, a.LogID, a.causes, a.inUse = w.VolumeID, w.Name, w.LogID, t.causes, w.Served
	return a
}

// misplacedRemedy says what ends the breach of a volume's rules of placement.
func misplacedRemedy(w *store.WeakCopies, t *copyTally) string {
	switch {
	case t.filling:
		return "another one is being filled"
	case w.NoDisk != "":
		return "correct the daemons' labels, or make room for another copy: " + w.NoDisk
	}
	return "a copy moves to another disk after the grace time, unless repair is paused"
}

// completeText says which daemons have the complete copies of a degraded volume.
func completeText(at []string, wanted int) string {
	if len(at) == 1 {
		return "one complete copy, on " + at[0]
	}
	return fmt.Sprintf("%d of %d complete copies, on %s", len(at), wanted, strings.Join(at, " and "))
}

// copyRemedy says what gives the volume another copy.
func copyRemedy(w *store.WeakCopies, t *copyTally) string {
	switch {
	case w.LogID == "":
		return t.revival("start the other agent again, or let another one have its disk (`graven store release`)")
	case t.filling:
		return "another one is being filled"
	case w.NoDisk != "":
		if len(t.causes) == 0 {
			return "make room for another copy: " + w.NoDisk
		}
		return t.revival("start the other agent again") + ", or make room for another copy: " + w.NoDisk
	case w.Wanted > 2 && len(w.Copies) < w.Wanted:
		return "its gateway, or an agent with a copy, adds another one"
	case t.failed && !t.down:
		return "its gateway adds another one if the disk stays unavailable"
	}
	return "its gateway adds another one if the other agent does not return"
}

func prefixed(before, text, after string) string {
	if text == "" {
		return ""
	}
	return before + text + after
}

// copyText says why a copy does not count.
func copyText(c *store.VolumeCopy) string {
	switch c.State {
	case store.CopyDown:
		return c.DaemonID + " is down"
	case store.CopyFailed:
		if c.Away == 0 {
			return "the disk of " + c.DaemonID + " no longer has its copy"
		}
		return "the disk of " + c.DaemonID + " has failed"
	case store.CopyLost:
		return "the copy on " + c.DaemonID + " is lost"
	}
	switch {
	case c.Complete && c.Missing > 0:
		return "the copy on " + c.DaemonID + " has lost objects"
	case c.Complete:
		return "the copy on " + apicall.DiskName(c.DaemonID, c.DiskNumber) + " " + c.Misplaced
	}
	return "the copy on " + c.DaemonID + " is incomplete"
}

// placementAlarms returns the alarms about misplaced replicas, and about drains that can't end.
func placementAlarms(r *store.Redundancy) (out []alarm) {
	for i := range r.Misplaced {
		m := &r.Misplaced[i]
		out = append(out, logAlarm(openapi.AlarmLogDegraded, &m.Log, m.DaemonID, fmt.Sprintf(
			"the replica of %s on %s %s: it moves after the grace time, if another daemon can take it", titleOf(&m.Log), m.DaemonID, m.Why)))
	}
	for _, d := range r.Stuck {
		a := newAlarm(openapi.AlarmStoreDisk, fmt.Sprintf("the drain of the store disk %s can't end, since no other disk can take the copy of %s: %s", d.Disk, d.Title, d.NoDisk))
		a.DaemonID, _ = store.SplitDiskName(d.Disk)
		a.subject = d.Disk
		out = append(out, a)
	}
	return out
}

// spareRoomAlarm warns in advance that a rebuild would stop for lack of room.
func spareRoomAlarm(l store.HostLoss) []alarm {
	if l.NoRoom == 0 {
		return nil
	}
	return []alarm{newAlarm(openapi.AlarmNoSpareRoom, fmt.Sprintf(
		"if host %s failed, the other hosts might have no room for %s of its copies: add disks, or free space", l.Host, humanize.IBytes(uint64(l.NoRoomBytes))))}
}
