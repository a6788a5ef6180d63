// Package etcd connects package store to etcd: it dials a cluster or embeds a member, fails over
// between members, retries transactions and renews leases. It knows none of Graven's keys.
//
// # What it promises
//
// etcd's own client sends requests to the members in turn and never repeats a transaction, so one
// partitioned member would fail its share of all requests. [OnAnyMember] also sends an idempotent
// request to the next member if the response is late. [Client.WriteOnce] applies a transaction at
// most once: it repeats a transaction only if the transaction can't succeed twice.
//
// A lease is renewed only by [Client.RenewLease], so the lease expires when its holder stops
// calling. All renewals share one keep-alive stream to etcd's leader, and cause no raft write.
// Leases that may have expired use a second stream, because etcd blocks a stream until it has
// revoked such a lease.
//
// [WrapError] converts the errors of etcd's client to those that package store documents.
//
// # What it assumes
//
// etcd is [OldestEtcd] or newer; [Dial] checks this. [Client.Run] is running while leases are
// renewed.
//
// Package store publishes DialOptions, External, EmbeddedOptions, Embedded and Health as aliases.
//
// # Concurrency
//
// Client and SharedLease are safe for concurrent use. Client.Run has two goroutines for each open
// keep-alive stream. OnAnyMember starts a goroutine for each attempt, and cancels the remaining
// attempts when it returns.
//
// # On the wire
//
// etcd's gRPC API, version 3.
package etcd
