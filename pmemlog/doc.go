// Package pmemlog stores replicas of logs in a pool on one machine. It decides which writes
// a replica accepts, and what the replica guarantees after a crash.
//
// Terms that the package comment, names and errors use:
//
//   - The acknowledged watermark is the position up to which a replica has acknowledged its
//     log, as the replica last stored it. Code calls it hint, and the line on the medium
//     that stores it a hint line.
//   - A suspect is a replica that has lost records which it, or an ack quorum, once had.
//   - A lent ring is one that a network card writes into, without the agent's CPU.
//   - A poisoned pool writes nothing more, because a write or sync has failed with unknown
//     effect.
//
// # What it promises
//
// [Session.Flush] returns an LSN only when all below it is persistent. What was flushed
// survives any crash. So do fences, seals and trim LSNs whose calls have returned. A crash
// during a change leaves either the old state or the new one.
//
// A replica serves one writer. [Session.Fence] persists the writer's term, ends the
// sessions before it, and makes their writes persistent. Only then it scans the ring and
// reports what it holds. Each later write holds one lock for its check and for the write
// itself, so no write that was accepted before a fence reaches the ring after it.
//
// A replica knows what it has lost. Its acknowledged watermark covers only persistent
// records. On the medium it lags by at most the last flush and 256 KiB before it. A
// [HintTimer] that is told of each flush limits the lag to 10 ms, too, or to 100 ms on the
// [PoolClock]. A simulation runs the same timer on its own clock.
//
// If a scan ends below the watermark, or below a commit LSN that a later record carries,
// the replica is a suspect. Its fence persists that evidence as the watermark, because
// rewriting destroys the records. A suspect's watermark is lowered only when a Seal says
// that the lost records are restored, and not even then if the seal leaves out records that
// were lost in the sealed epoch.
//
// The package neither misreads nor overwrites what another version of the program has
// written: see package format. A pool of another version is refused with ErrVersion before
// any byte of it has changed. So is a single replica. If a log continues with a record of
// another version, its fence fails.
//
// [Inspect] reads a pool that no process uses, and changes nothing. It reports what Open
// and Fence would find, what each finding costs, and what to do. An [Inspection] can also
// export the records of a replica.
//
// Whatever bytes the medium holds, the package doesn't panic, and allocates no memory
// because of a length that they claim. A damaged pool or replica gives a typed error that
// says what to do. Memory does not grow with the size of the pool, except on a volatile
// medium.
//
// When a write is persistent depends on the medium. On `file` it is after an fdatasync,
// which all callers share. On `pmem` it is when it returns, because the CPU has flushed or
// streamed its cache lines and fenced. On `volatile` it never is. Memory is `pmem` only if
// the system or the operator guarantees that stores are persistent: see [Durability].
//
// # What it assumes
//
// After a crash, any subset of the writes since the last sync may survive, torn between
// aligned 8-byte words. When a sync returns, all earlier writes are persistent. When a sync
// fails, it is unknown what has been persisted. Then the pool is poisoned: all writes fail
// with [ErrPoisoned] until the pool is opened again. The same happens after a failed write,
// unless only its place on the medium is bad: see Damage.
//
// On persistent memory, a store may survive in any subset of its 8-byte words until its
// cache line was flushed, or it was streamed, and a fence has followed. A fault during an
// access is damage like any other.
//
// Damage hits one place at a time. What has two copies (superblock, directory) is repaired
// from the other copy. If the newest header slot of a replica is damaged, it looks like a
// slot that a crash has torn, and the older slot counts again. This is noticed if a hint
// line belongs to the lost header.
//
// Only one process uses a pool, which a lock ensures. The kernel also holds a block device
// for one process. But the lock belongs to the device node that was opened: a device-dax
// with two nodes, such as one in a container and one on the host, can be locked twice.
// Therefore each fence, and each change of the superblock or the directory, checks whether
// the superblocks are still what this process has written. If not, it fails with a
// [TakenError], and the process that opened the pool last continues.
//
// Two risks remain. Until that check, both processes may write, each unaware of the other.
// And a process that opens the pool without changing a superblock isn't noticed; a daemon
// that has registered has changed it.
//
// A sync that returns success without effect breaks the promises. The loss is noticed, as a
// suspect or a refused replica, if something persistent is evidence of it: a watermark that
// a later flush has persisted, a commit LSN in a later record, or a hint line of the lost
// header. There is no evidence for the last flush before the power cut, nor for flushes
// before it whose records are all lost and not yet below the watermark. If no sync has any
// effect, there is no evidence at all.
//
// # Lent rings
//
// A network card can write records directly into a ring. [Session.Lend] gives access to the
// ring. [Session.ArrivedNext] makes the arrived records persistent, checks them as Write
// does, and acknowledges them.
//
// The package can't refuse bytes before the card writes them. So it revokes the card's
// access, after which no byte arrives any more, in these cases: before a fence persists and
// scans the ring, before the ring's space is freed, when the session is closed, when the
// pool has failed, and when another process has taken the pool. If the access can't be
// revoked, the fence fails, the space stays in use, and the medium stays open and locked:
// see [LentError].
//
// Rings can be lent on volatile media, and on media where the CPU's instructions alone make
// stores persistent.
//
// # Damage
//
// Bad memory and bad sectors are normal, and only the data on them is lost.
//
// A failed read returns ErrUnreadable and affects only its replica, not the pool or other
// replicas. A fence's scan ends the log there, but uses what it can read after the bad page
// as evidence. Known damage is reported in [Info] until it has been rewritten, trimmed or
// dropped, or a later read finds the place good. It is kept in memory only: after a restart
// the next fence or scrub finds it again.
//
// A write may fail because memory faults, or because the system can't read the sector that
// it must change (EIO). If a sync then succeeds, only this place is bad; a file system that
// has shut down fails both. The package then writes the whole page, if it knows all of its
// content: so a disk remaps the sector, and a file system on persistent memory clears the
// page. If this fails, too, the error is ErrUnwritable, and the effect depends on the
// place:
//
//   - In a replica, its sessions end, and it accepts no writes until the next fence. Info
//     says which place is bad. That fence rewrites the whole header, so that nothing counts
//     which the failed write may have left.
//   - In a copy of the superblock or the directory, the other copy is used
//     ([Pool.Unmended]). A change that would overwrite the only good copy of an entry is
//     refused.
//   - In free space, Create skips the place.
//
// If a sync fails, or a write fails for any other reason, the pool is poisoned, because it
// is unknown what was written. Reads still work: read-only sessions, [Replica.Scrub], and
// Info, which says why the pool writes nothing more.
//
// Damage to records that are seldom read would stay unnoticed. [Replica.Scrub] and
// [Pool.Scrub] therefore read everything that has a CRC, at the pace of their caller. They
// can't repair the log's records, which only its writer has. They rewrite a damaged header
// from memory, to both slots. Of the superblock and the directory they rewrite the bad
// copy, and sync it before they check the other one.
//
// While a scrub reads, it holds no lock that a write, flush or fence waits for. Bytes
// between the trim LSN and the durable LSN change only after the trim LSN or the count of
// rewinds has changed, so the scrub checks these after each read. [BadBlocks] returns the
// bad sectors that the kernel has recorded.
//
// # Thin pools
//
// [Pool.Thin] lets a pool in a file promise more than it takes. Its size then limits the
// space in use, and its regions lie in a much longer file with holes.
//
//   - Both superblocks get version 2 before the first hole. An open that took the pool
//     for an ordinary one would write into holes, and find the file system full.
//   - Create makes the region a hole, and writes only the pages of the header. Delete makes
//     it a hole again, after the entry is written.
//   - A fence allocates the whole region before it promises anything, so no append needs
//     space. If the limit or the file system has no room, the fence fails with ErrNoSpace,
//     and neither pool nor replica fails. Learners and recoveries fence like any writer.
//   - [Replica.Shrink] makes a hole from the last record that a scan finds, after the tail
//     or not, to the persisted trim LSN of the next lap. The next writer would overwrite
//     these bytes, too, so it does no harm if a crash keeps any part of them. Readers and
//     scrubs need none of them.
//   - Shrink frees nothing while the session that has fenced the replica is open, and
//     nothing of a replica that is a suspect or can't be read completely.
//   - Shrink first writes the header again. So both slots have the trim LSN, and damage to
//     the newer slot can't bring back a log that begins in a hole.
//   - A short append in the first lap after a fence writes up to 1 MiB of zeroes after its
//     records, into free space only, and under the same lock.
//   - The search for evidence after the tail skips holes.
//
// No allocation is stored: the file system is asked. A ring that is lent is never thin.
//
// # Why a crash does no harm
//
//   - The superblock and each directory entry have two copies. A change writes one after
//     the other, with a sync after each. So a crash tears at most one. Open repairs a torn
//     entry and syncs it, because each change begins with the same copy. A change of the
//     superblock begins with the torn copy.
//   - Format writes the magic number of the first superblock last, as a single word. So a
//     medium holds either no pool or a complete one.
//   - A pool grows by its superblock alone, after its file has been extended and synced.
//   - Create zeroes the region, writes its header, syncs, and only then writes the
//     directory entry. A later attempt keeps the zeroes that an earlier one has written,
//     after reading them, because nothing else says that they are there.
//   - Delete first writes the entry; only then the space can be used again. Free space is
//     not stored: it is what no entry names.
//   - A header write goes to the slot that doesn't count. The new slot counts when it is
//     complete, because it has the higher generation.
//   - Open syncs before it reads, because a process that was killed may have left unsynced
//     data in the cache. OpenFile and OpenPMem also drop the page cache: after a failed
//     sync the system marks pages as clean that the disk never received. Persistent memory
//     has no sync, so the cache lines are flushed before they are read: those of
//     superblocks, directory and headers by Open, those of a ring by each fence.
//   - The two hint lines are written in turn, and each is persistent before the next is
//     written. They name the generation of their header, so a header write invalidates
//     both. That is how the watermark is lowered before an alignment rewrites records.
//   - Whether a record is valid depends only on itself and the records before it (see
//     package format). So an alignment or a reset need not erase the bytes after the new
//     tail: they become part of the log only if they are what would be written there.
//   - A fence syncs after it has persisted the term and before the scan, and persists the
//     watermark after the scan. If the term was promised before, there is no header write;
//     without that sync the watermark could then survive records that don't, and a replica
//     that has lost nothing would be a suspect.
//
// The TestCrash cases interrupt each operation at each of these points, in three ways, and
// its recovery, too. TestMutation removes the calls one at a time.
//
// # Concurrency
//
// All methods of [Pool], [Replica] and [Session] may be called from any goroutine. The
// package starts no goroutine except for the timer of a [HintTimer].
//
// Changes to one replica run one after the other. Replicas don't wait for each other, but
// share syncs: one caller carries out a sync for all that came before it began. Writes may
// continue during a Flush.
//
// Info, Free, Usage, Replicas and Identity never wait for I/O.
//
// # On media
//
// This is version 1, which is frozen; testdata has a pool of it. All integers are little
// endian. CRCs are CRC32C.
//
// In every version a superblock has 4096 bytes and a directory entry 128. Magic, version
// and CRC are where they are now, and the CRC covers the same bytes. So a program can tell
// a version that it doesn't know from damage. A pool gets a new version only if it needs
// that version, so a host with other pools can go back by one release. Version 0 was a draft
// and is refused.
//
//	0      superblock A     4096 bytes
//	4096   superblock B     4096 bytes
//	8192   directory, A     128 bytes an entry, rounded up to 4096
//	...    directory, B     the same again
//	...    regions          each at a multiple of 4096; see package format
//
// A superblock. The valid copy with the higher generation counts:
//
//	0    u64  magic "GRVNPOOL"
//	8    u32  version, 1; 2 in a thin pool
//	12   u32  kind of the medium: 1 file or block device, 2 volatile, 3 pmem
//	16   u64  generation
//	24   u64  size of the pool in bytes; of a thin pool, where its regions end
//	32   u64  incarnation of the daemon
//	40   u32  entries of the directory, 1 to 4096
//	44   u32  zero
//	48   pool ID, 64 cluster ID or zeroes: 16 bytes each
//	80   u32  length of the daemon ID, 0 to 255; 84 zeroes
//	96   daemon ID, 255 bytes
//	352  u64  the highest incarnation that the control plane is known to have accepted
//	360  u64  version 2 only: the most bytes that the pool may take, 1 to its size
//	4092 u32  CRC of bytes 0 to 4092
//
// A directory entry. The valid copy with the higher generation counts. An unused entry is
// written, too, so zeroes are damage:
//
//	0    u32  magic "GRVD"
//	4    u32  CRC of bytes 8 to 128
//	8    u64  generation
//	16   u32  index of the entry
//	20   u32  1 if it holds a replica, 2 if one was removed: then only its ID is
//	     kept, so that it is never created again; else 0, and the rest is zero
//	24   cluster ID, 40 log ID, 56 replica ID: 16 bytes each
//	72   u64  offset of the region, 80 u64 its length, 88 u64 the ring's capacity, in bytes
//	96   u32  version, 1
//	100  zeroes
//
// A region consists of a replica's two header slots, its hint page and its ring, rounded up
// to 4096 bytes.
package pmemlog
