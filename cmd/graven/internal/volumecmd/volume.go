package volumecmd

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// New returns the command `graven volume`.
func New(a *ui.App) *cobra.Command {
	return adviseOnSignals(ui.Group("volume", "Create block volumes and serve them as disks", "",
		newCreate(a), newServe(a), newAttach(a), newDetach(a), newLs(a), newShow(a), newTakeover(a), newJoin(a), newRelease(a),
		newPublish(a), newUnpublish(a), newClients(a), newEvict(a), newAdmit(a),
		newSet(a), newRename(a), newMove(a), newCopy(a), newFlatten(a), newResize(a), newUpgrade(a), newSnapshot(a),
		newExport(a), newImport(a), newCheck(a), newRecover(a), newReconcile(a), newAdopt(a), newRm(a)))
}
