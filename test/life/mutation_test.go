package life

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// TestMutation takes back one rule at a time, and expects the short lives to notice.
func TestMutation(t *testing.T) {
	const backup = "volume/manage/internal/backup/"
	var all []mutate.Mutation
	for _, m := range [][4]string{
		{"a deleted claim loses its policies", "kubernetes/csi/policies", "v.Protection == nil", "true"},
		{"an heir is read", backup + "retention", "if !damaged {", "if !damaged || true {"},
		{"a deletion spares other writers", backup + "writers", "return own, nil", "return found, nil"},
		{"a restored policy deletes nothing", "volume/manage/backupsite", "policy.RetentionPaused", "false"},
		{"a group keeps its common moment", "volume/manage/backupsite", ": has.Partners[name]", ": nil"},
		{"a standby does not go back", backup + "way", "w.number > 0 || b.Identity", "true || b.Identity"},
		{"a standby needs rights", backup + "rights", "if s.mayRead(h) {", "if true {"},
		{"archived pieces are found", backup + "inspect", `class == "GLACIER"`, "false"},
		{"a failed deletion is reported", backup + "retention", "&text", "new(text[:0])"},
		{"a served region is whole", backup + "browse", "number = 0, -1", "number = 0, number"},
		{"backups outlast snapshots", "volume/manage/jobbackup", "p.KeepLast,", "p.KeepLast - p.KeepSnapshots,"},
		{"a failed freeze is reported", "volume/manage/jobfreeze", "FreezeError: &text", "FreezeError: new(text[:0])"},
	} {
		patch := mutate.Patch{File: m[1] + ".go", Old: m[2], New: m[3]}
		all = append(all, mutate.Mutation{Rule: m[0], Patches: []mutate.Patch{patch}})
	}
	scenarios := mutate.Scenarios{Args: []string{"-test.short", "-test.run", "^TestLives$"}, TimeOut: "in vain"}
	scenarios.Notice(t, "../..", all)
}
