// Package copies keeps copies of volumes on an agent's disk, and lets gateways use them over HTTP.
//
// # What it promises
//
// A copy holds the objects of one part of a volume. When the PUT of an object succeeds, the object is durable, and its bytes are the ones that its
// checksums name. It never creates a copy and never changes a whole object. An absent object is told from an absent copy, from another disk,
// and from one that can't be read: only [objects.ErrNotExist] says that a copy lacks the object.
//
// A segment can also be built from a replica of the volume's log on the same host, see [Log], if the grant names that log. Its checksums decide whether the replica has
// the right blocks. If not, the error is [ErrRecipe], and nothing is stored.
//
// A stage is the one kind of object that is written in pieces; see package volume/internal/staging. When a piece succeeds, it is durable. No block is
// written twice, only the process that has created a stage writes to it, and a PUT never replaces it. A recipe links a stage only if the segment has all its pieces.
//
// [Disk.Scrub] finds objects whose bytes have changed on the medium. They stay, and are named, until they are put again. [Disk.Audit] finds
// objects that the volume needs and the copy lacks, and these are named likewise. An audit is due when the disk is opened, after a scrub, and when a client
// has asked for an object that the copy lacks.
//
// Rebuilds, moves and jobs can fill the disk only up to [Options.MaxFill]. The rest is for the writes of guests, and
// for the repair of damaged objects.
//
// With [Guarded], a client needs a store grant to change a copy, and with TLS also to read it. A grant must be new when the copy sees it first,
// and then stays valid until the copy sees a later grant that names other owners of the volume. It allows to create and change only copies of the volume that it names.
//
// A grant that is limited to a snapshot, as that of a clone is for its origins, allows to read only what package
// volume/copies/scope accepts. It gets no
// list and no names of damaged objects, and an excerpt in place of each checkpoint but the snapshot's own.
//
// Only the first part of a volume has the map. So for a further part, the agent reads the map from other agents, see [Peers], and a clone gets a list
// of the objects from before its snapshot. The audit of a part's copy expects the needed objects that no other part lists.
//
// [Client] is one copy as an [objects.Store].
//
// # What it assumes
//
// The file system persists what fsync has reported, and renames atomically. Names of objects are used once, see package volume/format.
//
// # Concurrency
//
// A [Disk] and a [Client] may be used from any goroutine. One process at a time can open a disk.
//
// # On media
//
// A disk is a folder with
//
//	graven-disk                  the disk's ID, the daemon's, and how often the disk was opened
//	copies/COPY/                 a folder store, whose ID is the copy's; see package volume/objects
//	copies/COPY/graven-copy      the volume's ID, accepted grants and the newest owners in them, damaged objects, and how far the scrub is
//	copies/COPY/graven-volume    the volume's description, and when it was stored; see [Disk.Describe]
//	copies/COPY.new/             a copy that is being created
//	copies/removed-COPY/         one that is being removed
//
// The files graven-… have three lines: "graven 1", JSON, and the CRC32C of both as 8 hexadecimal digits.
//
// # On the wire
//
// HTTP/1.1. Each request has the header Graven-Disk with the disk's ID, and the grant as Authorization: Bearer GRANT. With Graven-Stream: 1, a
// stored object does not stay in the system's cache. With Graven-Fill: RATE, it belongs to a rebuild; see [Client.Fill].
// Graven-Class: background has the fill limit apply to it, and Graven-Class: guests exempts it. Without that header,
// the limit applies only to rebuilds.
//
//	GET    /v1/copies/COPY/OBJECT      an object, or the part that a Range header with one range names
//	GET    /v1/copies/COPY/OBJECT/verify    the agent reads the object, and answers with an error if it is damaged or missing
//	PUT    /v1/copies/COPY/OBJECT      needs a Content-Length; Expect: 100-continue saves sending what is refused
//	POST   /v1/copies/COPY/OBJECT      builds a segment from the agent's replica of the volume's log; the body is a [format.Recipe], or a [format.Link]
//	PATCH  /v1/copies/COPY/OBJECT      writes a piece of a stage; Graven-Piece: BLOCK/BLOCKS SUM has its first block, the stage's size, and its checksum in hexadecimal
//	DELETE /v1/copies/COPY/OBJECT      a success also if there is none
//	GET    /v1/copies/COPY?prefix=     text with a line for each object, in the order of names: its size and its name
//	PUT    /v1/copies/COPY?volume=VOLUME    creates the copy, unless it exists
//	GET    /v1/copies/COPY/reads       with Upgrade: graven-reads/1, turns the connection into a read line
//	GET    /v1/copies/COPY/room        {"free":…,"size":…,…}: see [Health]; Graven-Guests: 1 tells of a guest
//	GET    /v1/copies/COPY/turn?took_ms=    {"pause_ms":…}: see [Client.Turn]
//	GET    /v1/copies/COPY/description    {"text":"…","at":"…"}: see [Description]
//
// The header Graven-Error of an answer says what is wrong, see the table in answers.go. The status alone says nothing: it may be a proxy's.
//
// # Read lines
//
// An HTTP request takes ten times the CPU of the block that it reads, so clients read by read lines. The agent answers the upgrade with 101, and names the
// copy's volume in the header Graven-Volume. The client then sends requests, up to four before it reads their answers. Numbers are little endian:
//
//	request   the count of ranges (1 byte, 1 to 64), flags (1 byte; 1 as Graven-Stream), and the ranges, which together have up to 1 MiB;
//	          with flag 2, which is only for further parts, the ID of a copy of the same volume follows for each range (16 bytes)
//	range     the object's kind (1 byte), number, epoch and nonce (8 bytes each), and the offset and the length (4 bytes each)
//	answer    the bytes of all ranges, and then a status for each (1 byte): 1 if it was read; else its bytes are zeroes
//
// A line carries no errors, and no checksums besides those in the objects. The client repeats what has failed as a plain GET, so HTTP alone says whether an
// object is missing or damaged. The agent checks the grant again for each request. It closes the line if the grant is refused, if a request is malformed, or
// after 30 s of silence. A disk has up to 512 lines, and answers further upgrades with 429.
//
// A line serves one caller at a time, and a client keeps a line for each concurrent caller. Up to eight small reads that are ready at the same moment share
// a request (convoy.go); apart from those, a slow read delays no other read.
package copies
