package fastread

import (
	"context"

	"github.com/gravenio/graven/volume/objects/direct"
)

// Trier is a disk with shortcuts for small reads.
type Trier interface {
	// TryReads does the reads that need no more than the means, and sets their states. It reports no errors.
	TryReads(ctx context.Context, reads []Read, m Means)
}

// Read is a read that is tried.
type Read struct {
	Off   uint64
	P     []byte // gets the bytes; it may have any content unless the read is done
	State State
}

// State is how far a read has come.
type State int

// The states of a read.
const (
	Undone State = iota
	Remote       // it is undone, and a round trip is likely to do it
	Queued
	Done
)

// Means says what a try may use besides memory and the page cache. Without a round trip, it never waits.
type Means struct {
	// Trip allows one round trip to the store for all reads together.
	Trip bool
	// Queue, unless nil, may take a read that is tried alone. P is then in use until the caller has submitted the
	// queue and Then has been called, as [direct.Batch.Add] says. With ok, P has the verified bytes.
	Queue *direct.Batch
	Then  func(ok bool)
}

// TryOne is [Trier.TryReads] for one read.
func TryOne(ctx context.Context, t Trier, p []byte, off uint64, m Means) State {
	one := []Read{{Off: off, P: p}}
	t.TryReads(ctx, one, m)
	return one[0].State
}

// Quick is the part of an nbd.Quick that reads.
type Quick interface {
	ReadNow(ctx context.Context, p []byte, off uint64) bool
}

// Try is [Trier.TryReads] for a disk that may be no Trier, such as that of another program.
func Try(ctx context.Context, disk Quick, reads []Read, m Means) {
	if t, ok := disk.(Trier); ok {
		t.TryReads(ctx, reads, m)
		return
	}
	for i := range reads {
		if disk.ReadNow(ctx, reads[i].P, reads[i].Off) {
			reads[i].State = Done
		}
	}
}

// Lender is a disk that may have the bytes of a read in its own memory.
type Lender interface {
	// Lend is Read, but if it returns a loan, the loan has the bytes instead of p.
	Lend(ctx context.Context, p []byte, off uint64) (*Loan, error)
}

// Loan is the result of a read, in pieces.
type Loan struct {
	Pieces [][]byte // in order; read-only, and valid until Return. Some may be parts of the caller's buffer.
	Return func()
}
