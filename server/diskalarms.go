package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// copyAlarms returns the alarms about volumes with too few complete copies on the cluster's own disks: unavailable has those without any.
func copyAlarms(view *store.View) (unavailable, weak []alarm) {
	all := view.WeakCopies()
	for _, w := range all {
		var at, others, causes []string
		filling, lacking := false, false
		for i := range w.Copies {
			c := &w.Copies[i]
			filling = filling || c.AtHand() && !c.Complete
			lacking = lacking || c.AtHand() && c.Complete && c.Missing > 0
			if c.AtHand() && c.Complete && c.Missing == 0 {
				at = append(at, c.DaemonID)
			} else {
				others = append(others, copyText(c))
			}
			if !c.AtHand() {
				causes = append(causes, c.DaemonID)
			}
		}
		kind, detail := openapi.AlarmVolumeCopies, ""
		why := strings.Join(others, "; ")
		switch {
		case !w.Known:
			detail = fmt.Sprintf("%s: none of its copies is known to be complete (%s): a gateway, or an agent with a copy, checks them as soon as it serves the volume", w.Title, why)
		case len(at) == 0 && lacking:
			detail = fmt.Sprintf("%s: no copy that can be read has all its objects (%s): each object is repaired from any copy that has it, so start the agents that are down, "+
				"and do not give their disks up; `graven volume check` lists the objects that no copy has", w.Title, why)
		case lacking:
			detail = fmt.Sprintf("%s has only %s (%s): the missing objects are being copied", w.Title, completeText(at, w.Wanted), why)
		case len(at) == 0:
			kind = openapi.AlarmVolumeUnavailable
			detail = fmt.Sprintf("%s: no complete copy can be read (%s): start these agents again, or let others have their disks (`graven store release`)", w.Title, why)
		default:
			detail = fmt.Sprintf("%s has only %s%s: %s", w.Title, completeText(at, w.Wanted), prefixed(" (", why, ")"), copyRemedy(&w, filling))
		}
		a := newAlarm(kind, detail)
		a.VolumeID, a.Volume, a.LogID, a.causes, a.inUse = w.VolumeID, w.Name, w.LogID, causes, w.Served
		if kind == openapi.AlarmVolumeUnavailable {
			unavailable = append(unavailable, a)
		} else {
			weak = append(weak, a)
		}
	}
	return withClones(unavailable, all), withClones(weak, all)
}

// completeText says which daemons have the complete copies of a degraded volume.
func completeText(at []string, wanted int) string {
	if len(at) == 1 {
		return "one complete copy, on " + at[0]
	}
	return fmt.Sprintf("%d of %d complete copies, on %s", len(at), wanted, strings.Join(at, " and "))
}

// copyRemedy says what gives the volume another copy.
func copyRemedy(w *store.WeakCopies, filling bool) string {
	switch {
	case w.LogID == "":
		return "start the other agent again, or let another one have its disk (`graven store release`)"
	case filling:
		return "another one is being filled"
	case w.NoDisk != "":
		return "start the other agent again, or make room for another copy: " + w.NoDisk
	case w.Wanted > 2 && len(w.Copies) < w.Wanted:
		return "its gateway, or an agent of 0.9.0 or later with a copy, adds another one"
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
	if c.Complete {
		return "the copy on " + c.DaemonID + " has lost objects"
	}
	return "the copy on " + c.DaemonID + " is incomplete"
}

// failedDisk is the place of the alarms about disks that can't be used at all.
const failedDisk = "failed"

// crowded is the part of a disk that is free when an alarm is due however little the copies take, as a divisor.
const crowded = 20

// diskAlarms returns the alarms about the disks that a daemon offers for volumes.
func diskAlarms(d *store.Daemon) (out []alarm) {
	if d.Disk == nil || d.State == store.DaemonDown {
		return nil
	}
	all := d.Disks
	if all == nil {
		all = []store.DaemonDisk{*d.Disk}
	}
	for i := range all {
		out = slices.Concat(out, alarmsOfDisk(d, &all[i]), slowDiskAlarm(d, &all[i]))
	}
	return out
}

func alarmsOfDisk(d *store.Daemon, disk *store.DaemonDisk) []alarm {
	var out []alarm
	add := func(format string, args ...any) {
		out = append(out, daemonAlarm(openapi.AlarmStoreDisk, d,
			fmt.Sprintf("the disk for volumes of daemon %s%s ", d.DaemonID, prefixed(" (", disk.Dir, ")"))+fmt.Sprintf(format, args...)))
	}
	switch free := disk.FreeBytes; {
	case disk.Error != "":
		add("can't be used: %s; volumes get other copies if that lasts and other disks have room", disk.Error)
		out[0].place, out[0].reason = failedDisk, disk.Error
	case disk.FewInodes:
		add("is full, because its file system has almost no free inodes (see `df -i`): remove other files there, or enlarge the file system")
	case disk.NearlyFull || free < disk.SizeBytes/crowded:
		remedy := "raise --store-size if its file system has room, start agents with other disks, or delete snapshots and volumes"
		if disk.Leaving > 0 {
			remedy = "copies are moving to other disks"
		}
		add("is nearly full: %s of %s are free, and copies take %d%% of their room; %s", humanize.IBytes(uint64(free)), humanize.IBytes(uint64(disk.SizeBytes)), disk.Percent(), remedy)
	}
	if disk.Unreachable != "" {
		add("can't be reached by all hosts: %s; open the port between the hosts, or correct --store-advertise", disk.Unreachable)
	}
	if n := len(disk.Unlisted); n > 0 {
		bytes := int64(0)
		for _, c := range disk.Unlisted {
			bytes += c.Bytes
		}
		add("has copies that no volume lists: %d, with %d bytes; they may be all that is left of volumes that etcd has lost: `graven store ls` lists those, and `graven volume adopt` takes them back; `graven daemon show %s` names the copies, and `graven store remove` removes them", n, bytes, d.DaemonID)
	}
	if n := disk.Damaged; n > 0 {
		add("has %d damaged or missing objects; the gateways of their volumes replace them; if more follow, replace the disk", n)
	}
	return out
}
