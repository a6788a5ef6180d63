package volumecmd

import (
	"fmt"

	"github.com/gravenio/graven/internal/volumes/limits"
)

// blockSize is the flag --block-size; 0 if it is not given.
type blockSize int32

func (b *blockSize) Type() string { return "BYTES" }

func (b *blockSize) String() string { return fmt.Sprint(int32(*b)) }

func (b *blockSize) Set(text string) error {
	n, err := limits.ParseBlockSize(text)
	if err == nil {
		*b = blockSize(n)
	}
	return err
}
