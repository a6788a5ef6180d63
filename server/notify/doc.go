// Package notify tells operators of incidents, by mail and by webhooks.
//
// Each API server runs a [Notifier] on its folder of destinations. For each destination, one of the servers that have
// its file is the sender. The sender keeps what it has told in a record in etcd, and rewrites the record every 10 s.
// If the record stays unchanged for 30 s, another server takes over, and continues from it. A sender whose delivery
// fails offers the destination to the other servers. Each server remembers the record, and writes it again after a
// restore of etcd.
//
// # What it promises
//
// A destination gets one message when an incident has lasted for the destination's delay, and one when the incident
// and all that followed from it have been over for that time. An incident that gets worse or spreads causes an update.
// Messages arrive in order, and wait while the destination fails; a mailbox or a message that is refused holds up no
// other. A message is repeated only if its confirmation is lost, or if its sender dies, or loses etcd, between the
// delivery and the record.
//
// No error, log, record or message has a destination's password, token, or the path or query of its URL. A destination
// that hangs delays neither another destination nor a request to the API.
//
// # What it assumes
//
// All servers see the same incidents. The failures of etcd are the exception, and etcd can't record them, so each
// server tells these by itself, and has their record in a file. No decision compares the clocks of two hosts, except
// the end of a silence.
//
// # Concurrency
//
// [Notifier.Run] is called once. All other functions may be called at any time.
//
// # On the medium
//
// FOLDER/NAME.yaml has the members of [Destination]. In etcd, the records are JSON; see state.go. A server's own
// record has the same form; see ownfile.go.
package notify
