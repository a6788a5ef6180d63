// Package core makes the decisions of a replicated log's writer: which replicas to
// fence, which replica's log to continue, what to rewrite, what to send, and what is
// committed.
//
// # What it promises
//
// Events go in as method calls, effects come out of [Core.Effects]. In between there is
// no I/O, clock, goroutine or randomness, so the same events give the same effects. The
// writer and the simulation run the same type. The order of the effects is part of the
// protocol: the driver starts them in that order, and carries out those of one session in
// that order.
//
// The phases of a core:
//
//	Recovering  each replica is fenced to the writer's term as it connects. When fewer
//	            replicas than the ack quorum are unknown, the one with the highest last
//	            position is chosen
//	Loading     the chosen replica's records, from the trim LSN to its tail T, are read
//	            into the mirror
//	Aligning    the other replicas are made to agree up to T and get this term's seal
//	Open        an ack quorum holds the seal: all below T is committed, appends are accepted
//	Over        fenced, closed, or stopped by an error
//
// A replica that connects later, or again, takes the same steps from fence to seal, with
// the mirror as the source of what it lacks. So does a learner, which is to replace a
// replica of the set:
//
//	learning    the learner is being filled and counts for no quorum
//	joint       the control plane has been asked to change the set and its answer is not
//	            known: a record needs an ack quorum of the old set and one of the new
//	switched    the control plane has changed the set: the new set alone counts as soon as
//	            an ack quorum of it names the new set in its seals
//
// With [Config.DeferAfter], the replicas beyond the ack quorum get records later and in fewer
// sends. Time is an event, too: [Core.Tick].
//
// # What it assumes
//
// The driver owns the sessions, the connection to the control plane, and the mirror: a
// ring in memory with the log's capacity that holds what the replicas hold. It numbers the
// sessions of a replica upwards; the core ignores events of an older session. A replica
// answers a fence only with what is persistent, and a flush only once its bytes are.
//
// # Concurrency
//
// None: a Core belongs to one goroutine, or to the lock of its driver.
//
// # Where the rules come from
//
// The protocol is Raft's log matching without the election, which is a compare-and-swap in
// the control plane, and with followers that are passive memory. A seal does what the no-op
// entry of a new Raft leader does (Ongaro and Ousterhout, 2014, figure 8), without taking
// room in the ring. Each line marked "rule:" is needed: the mutation tests in replog/sim
// weaken them one by one and expect data loss or a log that stops. docs/internals/protocol.md has the
// argument why an acknowledged record survives.
package core
