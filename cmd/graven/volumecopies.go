package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/gravenio/graven/openapi"
)

// placesText says briefly where a volume's objects are.
func placesText(v *openapi.Volume) string {
	if !inCluster(v) || len(v.Copies) == 0 {
		return storeURLs(v)
	}
	return "disks of " + holdersText(v.Copies, v.Log.Epoch > 0) + originsText(v)
}

// holdersText lists the daemons with these copies. opened says that a gateway has opened their volume.
func holdersText(copies []openapi.VolumeCopy, opened bool) string {
	parts := make([]string, len(copies))
	for i := range copies {
		c := &copies[i]
		parts[i] = c.DaemonID
		switch {
		case c.State != openapi.CopyOK:
			parts[i] += "(" + string(c.State) + ")"
		case !c.Complete && opened, c.Missing > 0:
			parts[i] += "(incomplete)"
		}
	}
	return strings.Join(parts, ",")
}

// copyRows lists a volume's copies on the daemons' disks.
func copyRows(t *table, v *openapi.Volume) {
	copyTable(t, "COPY ON", v.Copies, v.Log.Epoch > 0)
	originRows(t, v)
}

func copyTable(t *table, title string, copies []openapi.VolumeCopy, opened bool) {
	if len(copies) == 0 {
		return
	}
	_ = t.w.Flush()
	t.row()
	t.row(title, "DISK", "COPY", "SIZE", "DAMAGED OBJECTS")
	for i := range copies {
		c := &copies[i]
		state := "incomplete"
		switch {
		case c.Missing > 0:
			state = "lacks objects"
		case c.Complete:
			state = "complete"
		case !opened:
			state = "new"
		}
		disk := string(c.State)
		if c.AwaySeconds > 0 {
			disk += " for " + secondsText(c.AwaySeconds)
		}
		stored := ""
		if c.Bytes > 0 { // its daemon has reported it
			stored = humanSize(c.Bytes)
		}
		t.row(c.DaemonID, disk, state, stored, c.Damaged)
	}
}

// uncopiedText says how much the copy that is being filled still lacks.
func uncopiedText(r *openapi.VolumeReport) string {
	text := humanSize(r.UncopiedBytes)
	if r.UncopiedSeconds > 0 {
		text += ", for about " + secondsText(float64(r.UncopiedSeconds)) + " more"
	}
	return text
}

func secondsText(s float64) string {
	return time.Duration(s * float64(time.Second)).Round(time.Second).String()
}

// diskText says briefly how much room a daemon has for copies of volumes.
func diskText(s *openapi.DaemonStore) string {
	switch {
	case s == nil:
		return ""
	case s.Error != "":
		return "failed"
	}
	return humanSize(s.FreeBytes) + " of " + humanSize(s.SizeBytes)
}

// diskRows shows the disk that a daemon offers for copies of volumes.
func diskRows(t *table, s *openapi.DaemonStore) {
	if s == nil {
		return
	}
	place := strings.TrimSuffix(s.Place, " on this host") // the daemon's
	t.row("store disk", strings.TrimSuffix(s.Dir+", "+place, ", "))
	if s.Error != "" {
		t.row("store disk's error", s.Error)
	}
	if s.Unreachable != "" {
		t.row("store disk's address", s.Unreachable)
	}
	if s.Volatile {
		t.row("store disk is", "volatile: its copies are lost when the host restarts")
	}
	t.row("store size", humanSize(s.SizeBytes))
	t.row("store free", humanSize(s.FreeBytes))
	t.row("copies", fmt.Sprintf("%d, %s", s.CopyCount, humanSize(s.UsedBytes)))
	if s.UnlistedCount > 0 {
		t.row("unlisted copies", fmt.Sprintf("%d, %s, which no volume lists", s.UnlistedCount, humanSize(s.UnlistedBytes)))
	}
	for _, c := range s.Unlisted {
		t.row("", fmt.Sprintf("%s of volume %s, %s", c.CopyID, c.VolumeID, humanSize(c.Bytes)))
	}
	if s.DamagedCount > 0 {
		t.row("damaged objects", s.DamagedCount)
	}
}
