package manage

import (
	"errors"
	"slices"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/objects"
)

// judgeUnread records each registered copy that the check has not read. A copy that its disk has lost is damaged, with
// the prefix of all objects as the object. A copy that has moved during the check is no longer registered.
func (r *CheckResult) judgeUnread(now *openapi.Volume, found *volume.Checked) {
	registered := slices.Clone(now.Copies)
	for _, p := range now.Parts {
		registered = append(registered, p.Copies...)
	}
	named := map[string]bool{}
	for _, unread := range found.Unread {
		id := unread.Copy.String()
		named[id] = true
		switch {
		case !errors.Is(unread.Why, copies.ErrNoCopy):
			r.leftOut("the copy on %s was not read: %v", unread.Daemon, unread.Why)
		case slices.ContainsFunc(registered, func(c openapi.VolumeCopy) bool { return c.CopyID == id }):
			r.DamagedCopies = append(r.DamagedCopies, DamagedCopy{unread.Daemon, id, now.VolumeID + "/", "missing"})
		}
	}
	for _, one := range registered { // a check reads only the complete copies
		if !named[one.CopyID] && one.State != openapi.CopyOK && one.State != openapi.CopyDraining {
			r.leftOut("the copy on %s was not read: it is %s", one.DaemonID, one.State)
		}
	}
}

// judgeCopies records the objects that are damaged or missing in single copies. A crashed gateway may not have finished
// storing its last segments.
func (r *CheckResult) judgeCopies(v *openapi.Volume, found *volume.Checked) {
	finished := v.State == openapi.VolumeServed || (v.Report != nil && v.Report.UnstoredBytes == 0)
	r.DamagedCopies = []DamagedCopy{}
	for _, d := range found.Copies {
		missing, detail := errors.Is(d.Why, objects.ErrNotExist), "damaged"
		if missing {
			detail = "missing"
		}
		if d.Recent && missing && !finished {
			r.leftOut("the copy on %s does not have %s, and the log may still have it: serve the volume once",
				d.Daemon, d.Object)
			continue
		}
		r.DamagedCopies = append(r.DamagedCopies, DamagedCopy{d.Daemon, d.Copy.String(), d.Object, detail})
	}
}

// judgeGaps counts segments that are missing before later segments as damaged, unless the log may still have them.
func (r *CheckResult) judgeGaps(v *openapi.Volume, found *volume.Checked) {
	if v.State != openapi.VolumeServed && v.Report != nil && v.Report.UnstoredBytes == 0 {
		found.Damaged = append(found.Damaged, found.Gaps...)
		return
	}
	for _, d := range found.Gaps {
		r.leftOut("the store does not have %s, and the log may still have it: stop the volume's gateway, "+
			"or start and stop it", gateway.ObjectPlace(v.Stores[0].URL, d.Object))
	}
}
