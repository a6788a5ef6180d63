package manage

import "context"

// RepairCopies rebuilds the incomplete copies of a volume that no gateway serves, or of a deleted
// volume whose clones need it. Agents call it when the control plane asks them to. writer is the
// name that other clients see meanwhile. A gateway takes the volume over at once.
func (m *Manager) RepairCopies(ctx context.Context, volumeID, writer string) (err error) {
	defer classify(ctx, &err)
	return m.begin().RepairCopies(ctx, writer, volumeID)
}
