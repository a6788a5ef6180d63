// Package copyset decides how the copies of a volume's objects are kept alike, on the disks of several daemons.
//
// An object never changes, and its name is never used twice. So copies have no versions to order, a read may ask any copy that has the object,
// and a repair copies what is missing. What counts is which copies are complete. The control plane has that on record, and only the volume's gateway
// changes it. One invariant is enough:
//
//	A complete copy has every object for which a PUT has succeeded and that was not deleted since.
//
// A disk can break the invariant by losing files. Package mirror looks for that, and a complete copy that is known to lack something counts for no removal.
//
// # Rules
//
//   - A PUT succeeds when a complete copy has the object durably, and each copy that lacks it is on record as incomplete: [Set.Next].
//   - A PUT adds a copy if fewer than two have the object. So a set of three adds none while one copy is unavailable.
//   - Copies on one daemon count as one, for a PUT and for a removal: [Set.Independent].
//   - Before a copy is called incomplete, those that have the object are asked again: a disk may have been replaced since: [Set.Lost].
//   - A copy becomes complete when it was compared with the complete ones and with what the volume needs, and lacks nothing: [Set.IsWhole].
//   - A request to call a copy complete can take effect late. Until the record has another number, the copy counts as one that may be
//     complete, for a PUT and for a head: [Set.Claimed].
//   - Only complete copies delete objects: an incomplete one stays as it was, so that a recovery can go back to it: [Set.Complete].
//   - Each head in the volume's log names the complete copies. After a restore of etcd, whose record may know only copies that are gone, these count:
//     [Restored]. So a copy is removed only when the newest head names enough others: [Set.IsSpare]. An incomplete one that stays away may go earlier if the
//     set is full: [Set.IsHindrance]. So may the second copy of a daemon: [Set.IsDouble].
//   - A copy that is no longer on its disk is compared anew: [Set.Gone]. It is not created again while a head names it.
//   - An object is absent if every copy of the set says so, and one of them is complete: [Set.IsAbsent].
//
// The package does no I/O, and has no lock, clock or goroutine. Its simulation runs these rules against hosts that fail, disks that are replaced,
// requests that arrive late and an etcd that is restored.
package copyset
