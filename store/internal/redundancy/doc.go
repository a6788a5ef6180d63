// Package redundancy says how safe one part of a volume is, or one log.
//
// # What it promises
//
// A copy counts if it is complete, available, lacks no object, and is on a daemon with the required
// labels. Of several such copies in one failure domain, one counts. Status, alarms, sums, drains and
// repair all take their numbers from [Of].
//
// Gateways know neither failure domains nor labels: they keep any copies on different daemons. So
// [Account.Going] has the copies that a gateway must treat as draining. It is chosen so that the
// gateway's next removal never takes the last copy of a failure domain while another domain has two.
//
// # What it assumes
//
// A part has at most 64 copies. The caller passes them in the order of their record, the oldest first.
//
// # Concurrency
//
// The package has no state, and does no I/O.
//
// # On the wire
//
// Nothing.
package redundancy
