package backup

import (
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/openapi"
)

// The plugin for Proxmox VE renames a disk, and takes its group and its policies, before it deletes the disk. A
// policy's backup can begin in between.
func TestBackupOfRemainsIsThatOfTheFormerDisk(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.emptyVolume()
	backUp := func(name, together string, policies ...string) {
		v.name, v.record.Together = name, together
		s := v.write(0).site(nil)
		s.Description.Spec.Together, s.Description.Spec.Policies = together, policies
		w.must(errorOf(s.Backup(t.Context(), v.snapshots[len(v.snapshots)-1].ID.String(), nil)))
	}
	backUp("a.vm-100-disk-1", "pve-100", "p")
	backUp("a.deleted."+v.id, "pve-100", "p")
	backUp("a.deleted."+v.id, "")

	all := w.backups()
	r := &recovery.Request{Action: openapi.RecoveryRestore, Of: "group:pve-100"}
	plan, err := recovery.Plan(r, &recovery.Facts{Backups: Listed(all)})
	w.must(err)
	got := plan.Items[0]
	w.want(got.State == openapi.VerdictPlanned && got.Volume == "a.vm-100-disk-1" && got.Backup.BackupID == all[2].id,
		"the plan has %+v", got)
	inherited := all[2].Volume.Specification()
	w.want(inherited.Together == "pve-100" && slices.Equal(inherited.Policies, []string{"p"}),
		"the restored disk inherits %+v", inherited)
}
