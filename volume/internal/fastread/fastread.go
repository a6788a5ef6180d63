package fastread

import (
	"context"

	"github.com/gravenio/graven/volume/internal/direct"
)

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

// Queuer is a disk that can read from this host without a goroutine that waits.
type Queuer interface {
	// FetchOrQueue reads as far as it can without waiting. If it returns Queued, p is in use until the caller
	// has submitted the batch and then has been called, as [direct.Batch.Add] says. With ok, p has the verified bytes.
	FetchOrQueue(ctx context.Context, p []byte, off uint64, batch *direct.Batch, then func(ok bool)) State
}

// State is how far a read has come without waiting.
type State int

// The states of a read.
const (
	NotBegun State = iota
	Begun          // its blocks are on their way into the page cache
	Queued
	Done
)

// StateOf converts the results of a disk's Fetch.
func StateOf(done, begun bool) State {
	switch {
	case done:
		return Done
	case begun:
		return Begun
	}
	return NotBegun
}
