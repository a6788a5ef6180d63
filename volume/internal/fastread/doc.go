// Package fastread has three shortcuts between the NBD server and a volume: small reads from this host
// need no goroutine, small reads from another host share a round trip, and large reads send what was read
// ahead without copying it.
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
// A [Queuer], a [Batcher] and a [Lender] may be called from any goroutine. A [Loan] belongs to one goroutine.
package fastread
