// Package volume is the gateway of a block volume: it keeps a disk in a replicated log and in a
// store of immutable objects.
//
// # What it promises
//
// A write is committed in the log, on an ack quorum of replicas, when [Volume.Write] returns nil.
// The log and the store together always hold exactly the acknowledged writes, whatever crashes
// between two steps. The store alone holds a crash-consistent disk, usually a few seconds old; a
// full store may lack blocks that were trimmed later. An unreadable block is an error
// ([ErrDamaged]), never zeroes.
//
// Each change passes these steps, in this order:
//
//  1. The gateway appends the change to the log. Once committed, the change enters the index in
//     LSN order, and the caller gets its answer. Reads see only committed changes.
//  2. The packer copies committed changes into a segment, which has the newest content of each
//     block that they touch.
//  3. When the segment and all earlier segments are durable, a head in the log names them. Reads
//     then find the blocks in the store, and the log is trimmed.
//  4. From time to time, a checkpoint merges the references to new segments into the map, and
//     collects garbage. A head names the new checkpoint.
//
// In format 3, the data of a large write may go into a stage in the store before step 1, and the
// record then only names them. Package volume/internal/staging has the rules.
//
// [Open] reads the newest head, its checkpoint, the directories of later segments, and the records
// that no segment has. A fenced writer can't commit a head, and no object name is used twice, so
// the objects that a fenced writer still stores are ignored, and later deleted.
//
// Package volume/internal/layout makes these decisions, without I/O. This package carries them out. The
// overview of checkpoints is at the top of checkpoint.go, the overview of clones at the top of
// clone.go and flatten.go, that of encryption in keys.go, that of compression in convert.go,
// that of a change of the log in handover.go, and that of live migration in package volume/gateway/serving.
//
// # What it assumes
//
// The caller has opened the log, and closes it after the volume. Nothing else writes to the log.
// The store is as durable as the data must be: once the log is trimmed, its replicas no longer have
// the data.
//
// # Concurrency
//
// All methods may be called from any goroutine. Overlapping writes take effect in log order.
//
// Reads, writes, snapshot changes and a flatten run on the caller's goroutine. Each background job
// is a type that owns its state and channels. newVolume gives each job only the parts and functions
// that it uses. [Volume.Close] cancels all these goroutines, and waits for them:
//
//	type          goroutines        woken by                 work
//	packer        1 cutter          commits, flushes, timer  cuts segments
//	              2 or 4 workers    the cutter               store segments
//	headWriter    1                 stored objects, timer    commits heads, trims the log
//	checkpointer  1 per checkpoint  see checkpoint.go        builds it, runs the collector
//	              1 per checkpoint  its committed head       stores its second copy
//	deleter       1                 registrations, garbage   deletes dropped objects
//	stages        1                 heads                    deletes covered stages
//	compressor    1                 timer                    starts checkpoints that compress
//	sweeper       1                 the open, a store copy   finds orphaned objects
//	settler       1                 a failed request         indexes its records
//	prober        1                 an abandoned read        retries until the store answers
//	prefetcher    1 per window      sequential reads         fills the window
//	reclaimer     1                 timer, activity          releases memory
//	sharer        1                 heads, timer             follows the host's memory budget
//
// Two more goroutines end the open and the volume when the log ends. Some calls start goroutines of
// their own, and wait for them before they return: concurrent requests to the store, the watch for
// a full store in Rollback and Resize, and the registration of checkpoints in Tidy. No job here
// scrubs: [Check] runs on demand without a Volume, and packages volume/copies/mirror and volume/copies
// audit the copies.
//
// A goroutine acquires locks in this order:
//
//  1. Snapshot.mu, a semaphore of the snapshotter or the flattener, or a range lock of
//     appendOrder. Holders of the last two may wait for the log and the store. A Snapshot's mutex
//     precedes the mutexes of the older snapshots that it has opened.
//  2. appendOrder.mu. It is held during [Log.Submit], but not while the append is being committed.
//  3. state.mu, which guards the layout. It is never held during I/O.
//  4. deleter.mu, health.mu or stages.mu.
//
// throttle.mu and prefetcher.mu are never held together with the locks 2 to 4. prefetcher.mu
// precedes sequences.mu.
//
// # On media
//
// See package volume/format.
package volume
