// Package adoption finds the volumes in a store that the cluster does not know, and plans in which order and under which names they are adopted.
//
// # What it promises
//
// Nothing here writes to a store or to the control plane. A [Volume] is what its objects say: the newest checkpoint decides about size and snapshots, and the
// checkpoints of other volumes about its origin. Its description, which may be missing, adds names and settings.
//
// A volume is planned with all its origins and clones that the cluster does not know, origins first. Otherwise the deletion of one could remove what another needs.
//
// # What it assumes
//
// In a folder or a bucket, [Catalog.Watch] finds the gateways that still use a volume. On the store disks, the control
// plane does.
//
// # Concurrency
//
// A [Catalog] belongs to one goroutine.
//
// # On media
//
// See packages volume/format and internal/volumes/description.
package adoption
