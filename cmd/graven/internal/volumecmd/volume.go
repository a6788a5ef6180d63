package volumecmd

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/backupcmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// New returns the command `graven volume`.
func New(a *ui.App) *cobra.Command {
	cmd := ui.Group("volume", "Create block volumes and serve them as disks", "")
	cmd.Example = `  graven volume create v1 --size 10GiB
  graven volume serve v1
  graven volume snapshot create v1@monday
  graven volume clone v1@monday v2
  graven volume resize v1 +10GiB`
	ui.AddTitled(cmd, "Manage volumes", newCreate(a), newLs(a), newShow(a), newSet(a), newRename(a), newResize(a),
		newCompact(a), newRm(a))
	ui.AddTitled(cmd, "Use a volume on this host", newServe(a), newAttach(a), newDetach(a))
	ui.AddTitled(cmd, "Use a volume over the network", newPublish(a), newUnpublish(a), newMap(a), newUnmap(a),
		newClients(a), newEvict(a), newAdmit(a))
	ui.AddTitled(cmd, "Snapshots, clones and backups", newSnapshot(a), newClone(a), newFlatten(a), newExport(a), newImport(a),
		newClaims(a), ui.SameAs(newSnapshotRollback(a), "volume snapshot rollback"))
	ui.AddTitled(cmd, "Change a volume's host or store", newTakeover(a), newJoin(a), newRelease(a), newMove(a), newCopy(a))
	ui.AddTitled(cmd, "Switch between two sites", backupcmd.NewDemote(a), backupcmd.NewPromote(a),
		backupcmd.NewDrill(a))
	ui.AddTitled(cmd, "Check and repair", newCheck(a), newUpgrade(a), newRecover(a), newReconcile(a), newAdopt(a))
	return adviseOnSignals(cmd)
}
