// Package nbdwire has the numbers of the NBD protocol and the framing of its negotiation, for servers,
// clients and proxies.
//
// # What it promises
//
// A reader allocates at most [MaxOption] bytes of data. It reads nothing beyond its message, so no
// plain text that follows STARTTLS passes for encrypted.
//
// # Concurrency
//
// It has no state.
//
// # On the wire
//
// NBD's fixed newstyle, big endian, with three options of Graven's own.
package nbdwire
