// Package mirror keeps a volume's objects in several copies, on the disks of the cluster's daemons, and offers them as one [objects.Store].
//
// # What it promises
//
// When [Store.Put] succeeds, a complete copy has the object durably, and so has another one, unless no other host has room. Each copy that lacks it is
// on record as incomplete. Any copy answers a read. One on this host is read from its folder, and others are read while its disk hangs. If a copy on another host is late, a
// second copy is asked, too, for at most one read in 20. A copy that was away
// gets what it lacks, one that is lost or has to move is replaced, and damaged objects are put again, while the volume is used. Package copyset has the rules.
//
// A copy can lose objects without a word. So copies are compared with what the volume needs, see [Store.Measure]: when the gateway begins, when a daemon doubts
// its copy, when a read misses an object, and before another copy is removed. No copy is removed while the remaining ones lack a needed object. An object that no
// copy has is given up after [Options.LostAfter], unless a copy that may have it is down.
//
// A segment leaves the reserve of package reserve on each disk. A copy whose disk has no more moves to another disk, and the PUT's error says so meanwhile.
//
// Rebuilds and the PUTs of jobs stop at a disk's fill limit. A rebuild begins only if all that the copy lacks fits below
// the limit. If the disk fills up later, a new copy is given up and removed. A copy that has only fallen behind is
// kept, and may take half of the guests' room to catch up. The guest's writes go to incomplete copies in any case.
//
// [Store.PutByRecipe] sends a hundredth of a segment's bytes to a host that has its blocks in a replica of the volume's log, and everything to others.
//
// [Store.NewStage] lets large writes rest on the copies alone; see package volume/internal/staging.
//
// An object is absent only if every copy says so, and one of them is complete. While one of them can't be asked, a read of an object that the others lack fails with an error that
// may be temporary. An incomplete copy whose disk is lost lacks every object.
//
// # The states of a copy
//
// etcd knows what a copy was given, but a disk can lose files, and a new gateway does not know how far its predecessor
// has come. So a copy has one state on record, and three in the gateway's memory. They are independent:
//
//	complete     etcd says that no PUT has succeeded without the copy. Only such a copy can vouch for the volume.
//	compared     This gateway has listed the copy, and has noted since which objects it lacks. A complete copy can
//	             lack objects, and an uncompared copy only seems to lack none.
//	doubted      The comparison may be out of date, because a read has missed an object, or the disk may have
//	             changed unseen. The copy still answers reads, but does not become complete before a new comparison.
//	unconfirmed  The copy has vanished from its disk, and the control plane has not listed it since. Its agent may
//	             have removed it together with the volume, so the gateway must not create it again.
//
// rebuilder.go has the way from any of these states to a complete copy.
//
// # The parts
//
// Each job has a type, in the file of that name:
//
//	registry      the registered copy set, and a member (a connection) for each copy
//	heads         which copies the log names
//	policy        which copy is added, rebuilt, called complete or removed
//	recovery      which copies are complete, if the control plane does not know
//	writer        PUT and DELETE; an upload is one PUT
//	reader        reads, with failover and hedging
//	requirements  which objects the volume needs
//	auditor       which objects a copy lacks
//	salvager      intact bytes of an object, or its loss
//	rebuilder     copies the objects that a copy lacks
//	probe         the latencies that a rebuild's pace follows; see package pace
//	backfill      whether a disk has room for a rebuild, and which copy is given up
//	reconciler    the background loop that carries out the policy
//
// # What it assumes
//
// The caller of [Store.Begin] is the volume's gateway: it has the volume's log open. Heads in the log name what [Store.ToName] returns. Names of objects
// are used once.
//
// # Concurrency
//
// All methods may be called from any goroutine.
package mirror
