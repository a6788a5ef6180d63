// Package nbdproxy accepts NBD clients, and forwards each connection to a server of the volume that the client names.
//
// # What it promises
//
// A proxy repeats no request. One connection of a client is one connection to a server, and both end together. While a server is not
// available, a handshake waits for up to a minute. With TLS, a client learns nothing before it has sent a valid certificate.
//
// While a client waits for an answer, the proxy tests the path to the server. It ends a connection that has been silent for 8 s, if
// that path has failed and a new connection would work. So a server that is merely slow keeps its clients.
//
// A proxy has at most 2048 connections, of which 128 from one address may be unauthenticated; it closes further connections at once.
// A client has 10 s to authenticate, and then 10 s for each option.
//
// # What it assumes
//
// Exports are named VOLUME or VOLUME@SNAPSHOT. Servers speak the fixed newstyle negotiation.
//
// # Concurrency
//
// [Serve] calls its [Volumes] from many goroutines.
//
// # On the wire
//
// The proxy itself answers STARTTLS, STRUCTURED_REPLY, LIST and ABORT, and the private option 0x47525601, by which `graven volume serve` names its host.
// With the private option 0x47525603, another agent's proxy names the client for which it connects, in JSON.
// The proxy forwards the options that name an export, and after GO or EXPORT_NAME all bytes. Among these options is the private
// 0x47525602, which names a volume as INFO does, and whose data the gateway returns. Only for another agent, it also
// forwards the private 0x47525604, which names a volume and one of its mappings.
package nbdproxy
