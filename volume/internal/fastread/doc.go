// Package fastread has two shortcuts between the NBD server and a volume. A [Trier] does small reads without a
// goroutine for each: from memory, by a queue on this host, or in one round trip to another host. A [Lender] sends
// what was read ahead without copying it.
//
// # What it promises
//
// A shortcut yields the same bytes as the volume's Read.
//
// # What it assumes
//
// The caller repeats with Read what a shortcut has left undone, and returns each loan.
//
// # Concurrency
//
// A [Trier] and a [Lender] may be called from any goroutine. A [Loan] belongs to one goroutine.
package fastread
