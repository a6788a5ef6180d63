// Package tcp provides the sessions of rdmaio over TCP, plain or with TLS. It works everywhere.
//
// # What it promises
//
// Sessions as rdmaio defines them.
//
// Post sends from the calling goroutine, with one writev from the posted segments, as much as
// the socket takes without waiting. The session's sender goroutine sends the rest. The daemon's
// side passes a Write to its target in the buffer that it was received in. A Flush that takes
// time runs while later writes are received, and all flushes that are requested meanwhile
// become one.
//
// A peer that does not speak this protocol, or sends something that is not allowed, gets an
// Error frame if it can still understand one. Then the connection is closed and one line is
// logged. No memory is allocated for a length that a header merely claims. A buffer doubles
// when it is full of bytes that have arrived, up to the limit of the frame's type. Before the
// Hello the limit is 16 KiB, and the Hello has a deadline.
//
// The client ends the session when the daemon owes an answer and has sent nothing for
// Options.DeadAfter, or up to a quarter longer. A daemon that is working on a request sends
// Busy every Options.BusyEvery, so the client waits for it. An idle session sends nothing.
//
// With TLS, version 1.3 only, a client proves a key (Key) at each connection, and the host is
// told which. No authority signs the key, since grants name keys. The client verifies the
// daemon's certificate as its configuration says before it sends anything. The handshake has
// the deadline of a Hello and counts as one. If one side uses TLS and the other does not, both
// get ErrTLS; a plain client gets it in a plain Error frame. All bytes then pass through the
// sender goroutine: Post does not send itself, everything is copied, and waiting frames leave
// in one TLS record.
//
// Package rdmaio/verbs, by which a network card writes the ring, builds on this one. The
// connection then carries everything except posts, which go by a lane (Conn.OpenLane,
// Options.Lanes). The daemon may refuse the lane; then posts go by TCP, too.
//
// # What it assumes
//
// Linux. A network that may cut or delay connections but not forge peers: without TLS, nothing
// here stops an attacker who can read or write the packets.
//
// # Concurrency
//
// [Conn] as rdmaio.Session says: Post from one goroutine at a time, the rest from any.
// [Listener] has one Run. A session takes two goroutines in the client. In the daemon it takes
// one, and a second one after its first flush that is not cheap.
//
// # On the wire
//
// The protocol has version 3, which is frozen; testdata has a frame of each type. All integers are little endian. A
// connection carries only frames, in both directions. A frame is a header and a body:
//
//	0   u32  magic "GrvT"
//	4   u8   version of the protocol
//	5   u8   type
//	6   u16  flags; bit 0 of Write: a flush is requested, too; else zero
//	8   u32  id: a request's number, repeated by its answer
//	12  u32  length of the body in bytes
//	16  u64  argument, by type; else zero
//	24  u32  CRC32C of the body; zero for Write
//	28  u32  CRC32C of bytes 0 to 28
//	32  body
//
// A frame ends the connection if it has another version than was agreed, an unknown type, a
// wrong CRC, an unknown flag, a body longer than allowed, or bytes left over in its body.
//
// The payload of Write has no CRC of its own. It consists of whole records, each with a CRC
// that the target checks before the bytes count for anything, and the header, which is checked,
// says where they belong and how many they are. The bodies of all other frames have a CRC.
//
//	type        from    argument     body, and its greatest length
//	1  Hello    client  –            see below                          16 KiB
//	2  Welcome  server  –            see below                          16 KiB
//	3  Fence    client  –            –
//	4  Report   server  –            see below                          16 KiB
//	5  Write    client  LSN          whole records                      1088 KiB
//	6  Flush    client  –            –
//	7  Flushed  server  durable LSN  –
//	8  Read     client  LSN          u32 bytes wanted, 256 KiB at most
//	9  Bytes    server  –            as many as wanted                  256 KiB
//	10 Align    client  LSN          –
//	11 Reset    client  trim LSN     u64 epoch, u32 CRC of the trim point
//	12 Seal     client  tail         hint, set, seals                   16 KiB
//	13 Trim     client  trim LSN     as Reset
//	14 Done     server  –            –
//	15 Info     client  –            –
//	16 State    server  –            see below                          16 KiB
//	17 Error    server  –            u32 code (rdmaio.Code), fence, text: detail
//	18 Busy     server  –            –
//	19 Reseal   client  set version  set                                113
//	20 Lane     client  –            see below                          32
//	21 Lent     server  –            see below                          52
//	22 Return   client  –            –
//
// The first frame is the client's Hello; the server answers Welcome or Error. Then the client
// sends requests without waiting for answers, and the server handles them in order. It answers
// Fence with Report, Read with Bytes, Info with State, Lane with Lent, and the other requests
// with Done. An answer carries the request's id, and comes after all flushes that were
// requested before it. An Error with the request's id refuses that request only.
//
// Write has no answer. Flushed answers all flushes requested up to the Write or Flush whose id
// it carries. An Error with id 0 ends the session: it answers a failed Write or Flush, and
// everything malformed. Busy answers nothing; it says that the server is working. Ids count up
// from 1 on each connection and wrap; that of the Hello is 0. The client closes the connection
// when it is done. If it closes only its sending half, it still gets its answers.
//
// In bodies, an ID is 16 bytes; a fence is u64 epoch, u64 nonce; a position is
// u64 epoch, u64 LSN; a bool is a byte 0 or 1; a text is u16 length and as many
// bytes of UTF-8, 1 KiB at most but for the grant; a set is u8 count, at most 7,
// and as many IDs; seals are u8 count, at most 32, and as many of 40 bytes as in
// a header slot (pmemlog/format).
//
//	Hello    u32 lowest, u32 highest protocol version offered; ID cluster, log,
//	         replica; fence term; u64 capacity; u8 flags (1 create, 2 read-only);
//	         text grant, up to 16301 bytes
//	Welcome  u32 version chosen; ID pool; bool created; text daemon, media, flush mode;
//	         u32 length of a promise in milliseconds, or 0
//	Report   fence; trim: u64 LSN, u64 epoch, u32 CRC; u64 tail; u64 durable;
//	         position last, evidence; u64 commit; u64 records; u64 capacity;
//	         u8 count of pairs, at most 128, each fence, u64 first LSN, bool known;
//	         set; seals
//	Seal     position hint; set; seals
//	State    header slot, 4096 bytes as in pmemlog/format, version 1; u64 tail; u64 durable;
//	         bool scanned; text media, failure
//	Lane     end; u32 receives posted for answers
//	Lent     end; u32 receives posted for writes; u64 address of the ring, u32 its key,
//	         u64 capacity
//
// where an end, which describes a queue pair, is 16 bytes GID, u16 LID, u16 MTU in bytes, u32
// queue pair number, u32 number of its first packet.
//
// A Report carries at most 128 pairs, the newest ones. If there are more, the writer rewrites
// more than necessary, never less.
//
// # Lanes
//
// Lane requests a reliable queue pair by which the client's card writes the ring. The server
// grants it to a session whose last Fence has succeeded. An Error with the request's id and
// code 34 refuses only the lane. The server also answers so if the MTU, a number or a count is
// one that no card could have. A client that finds such a value in Lent continues without the
// lane.
//
// The network does not order the lane's traffic relative to the connection's. The client does:
// it waits for the answers to its posts before it sends a request, and for the answer to Fence,
// Align, Reset or Seal before it posts.
//
// A session has at most one lane, and sends its records by one way at a time. Write and Flush
// end the lane: the server closes it before it handles them, so the client has to write again
// what it posted by the lane and got no answer for. Another Lane replaces the first. A later
// Fence ends the lane, and the client has to request a new one. The lane ends with the session
// in any case.
//
// # Promises
//
// If the Welcome has a length, each State is a promise (see rdmaio.Promiser). So is each acknowledgement of a post that
// the client sends after a State. Return gives the session's promises back, and has no answer. A client sends it when
// it closes the session, and when a fence has ended the session; the server reads on for that. The end of the
// connection returns nothing, because a proxy or a firewall can end it while the writer still reads.
//
// # Other versions
//
// The server chooses the highest version that both sides speak. If there is none, it answers
// with an Error of code 1 and closes the connection. All frames from the Welcome on carry the
// chosen version. Those before it carry the lowest version that their sender speaks, and the
// receiver ignores it. Two programs without a common version must still understand each other
// so far. Therefore the following stays the same in every version:
//
//   - the whole header of a frame until a version has been chosen, and later the places of its
//     magic, version and CRC;
//   - the types and bodies of Error and Busy;
//   - the current fields of a Hello. A later version may append fields, and a client that offers
//     that version may send them: a server that does not know the highest version offered ignores
//     what follows the fields that it knows. A client may set new flags only if it offers no
//     version as low as this one;
//   - the first u32 of a Welcome. The rest has the encoding of the chosen version.
//
// A later version takes two releases. The first speaks one version more, and encodes what it
// sends in the version that was chosen. When every running program speaks the new version, the
// second release may drop older ones. The tests have peers of each kind.
//
// The formats of records and of the header slot in State belong to the protocol. A writer may
// post records of a newer format only if the sessions of all its replicas have a protocol
// version that includes it. In a session of version 3 a daemon answers Info with a slot of
// version 1, whatever its medium holds. Read returns the ring as it is; format.Scan tells a
// reader that it does not know the records.
package tcp
