package staging

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// ErrEnded means that the places of the volume's objects have changed since the stage began.
var ErrEnded = errors.New("the volume's copies are changing")

// ErrMissing means that a complete copy lacks a stage which it once had, so the file may return.
var ErrMissing = fmt.Errorf("the stage is missing: %w", objects.ErrNotExist)

// Piece is a part of a stage.
type Piece struct {
	Block int // where it begins in the stage
	Data  []byte
	Sum   uint32 // see format.SumOfBlocks
}

// Stage stores a piece. If it returns nil, a record may name the piece.
type Stage func(ctx context.Context, p Piece) error

// Store is a store that has stages.
type Store interface {
	// NewStage returns a stage of so many blocks, or nil if the store takes none now. It does no I/O.
	NewStage(name format.Name, blocks int) Stage
}
