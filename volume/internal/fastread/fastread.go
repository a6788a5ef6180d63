package fastread

import "context"

// Read is one read of a batch.
type Read struct {
	Off  uint64
	P    []byte // gets the bytes; it may have any content unless Done is set
	Done bool
}

// Batcher is a disk whose blocks may be on another host.
type Batcher interface {
	// Batches reports whether ReadBatch is likely to succeed at present.
	Batches() bool
	// ReadBatch does the reads that one round trip can do, and marks them as done.
	ReadBatch(ctx context.Context, reads []Read)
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
