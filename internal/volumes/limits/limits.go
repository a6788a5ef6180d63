package limits

import (
	"errors"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
)

// The defaults of a volume's log, and its least capacity in bytes.
const (
	DefaultReplicas    = 3
	DefaultLogCapacity = 256 << 20
	MinLogCapacity     = 64 << 20
)

// maxSize is format.MaxSize. API servers use this package, and must not depend on the data plane.
const maxSize int64 = 16 << 40

// CheckVolumeSize returns an error if no disk can have the size. The user knows the size as what.
func CheckVolumeSize(what string, bytes int64) error {
	if bytes < 4096 || bytes%4096 != 0 || bytes > maxSize {
		return fault.Invalidf("%s is %s: must be a multiple of 4KiB, from 4KiB to %s",
			what, words.FlagSize(bytes), words.FlagSize(maxSize))
	}
	return nil
}

// CheckMemoryBudget returns an error if a host's gateways can't have this budget. 0 stands for the default.
func CheckMemoryBudget(bytes int64) error {
	if bytes != 0 && bytes < 64<<20 {
		return fault.Invalidf("memory-budget is %s: must be 64MiB or more", words.FlagSize(bytes))
	}
	return nil
}

// ParseBlockSize reads the logical block size of an attached disk.
func ParseBlockSize(text string) (int32, error) {
	n, err := words.ParseSize(text)
	if err != nil || n != 512 && n != 4096 {
		return 0, errors.New("must be 512 or 4096")
	}
	return int32(n), nil
}
