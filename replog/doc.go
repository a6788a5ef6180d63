// Package replog is the replicated log: one writer that stores its records on several
// daemons, and readers that check them.
//
// # What it promises
//
// [Writer.Append] returns nil when an ack quorum of replicas has persisted the record.
// Every later open finds the record, whatever crashes, as long as fewer replicas than the
// ack quorum are lost or damaged at that open; docs/internals/protocol.md has the argument. Records
// are read back in the order of their LSNs, without holes. A writer that another writer has
// fenced acknowledges nothing any more.
//
// # What it assumes
//
// Sessions as package rdmaio specifies them: they deliver in order, and report only what is
// persistent. A control plane that grants each (epoch, nonce) once. The writer calls it to
// open, to renew its lease and to change the replica set, but never to append, so an open
// writer keeps working while the control plane is down.
//
// # Concurrency
//
// A Writer may be used from any number of goroutines. [core.Core] makes its decisions, under
// one lock. Records that are appended while a flush is under way are sent together with the
// next one (group commit without timers). While appends come one at a time, each caller receives
// the acknowledgements itself, unless they come with TLS ([rdmaio.Inbox]). The replicas beyond the
// ack quorum may get records later ([Options.NoDeferral]); a timer runs only for as long.
//
// # On the wire
//
// The formats are those of package rdmaio. Every replica stores the bytes of the mirror
// unchanged at the same LSN. The mirror is a ring in memory with the log's capacity. It is the
// send buffer, the resend buffer and the read cache. It lies outside Go's heap, because a
// network card may read it until [Writer.Close] returns. Without a card, [Writer.Release] gives back the
// memory of trimmed records.
package replog
