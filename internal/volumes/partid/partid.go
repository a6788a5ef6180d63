package partid

import (
	"strings"

	"github.com/google/uuid"
)

const (
	// First is the ID of a volume's first part.
	First = ""
	// MaxParts is the maximum number of parts of a volume.
	MaxParts = 256

	digits      = 8
	versionAt   = len("01234567-0123-")
	largestUnit = 16 << 30
	leastUnit   = 32 << 20
)

// New returns a random ID for a further part.
func New() string { return uuid.NewString()[:digits] }

// IsValid reports whether a text can be the ID of a further part.
func IsValid(part string) bool {
	return len(part) == digits && strings.Trim(part, "0123456789abcdef") == ""
}

// NewCopy returns a random ID for a copy of a part.
func NewCopy(part string) string {
	id := uuid.NewString()
	if part == First {
		return id
	}
	return part + id[digits:versionAt] + "8" + id[versionAt+1:]
}

// Of returns the part to which a copy belongs.
func Of(copyID string) string {
	if len(copyID) <= versionAt || copyID[versionAt] != '8' {
		return First
	}
	return copyID[:digits]
}

// TargetBytes returns the size to which a part grows: a 64th of what the volume stores, at least 16 GiB, and at most a
// 16th of the part's smallest disk.
func TargetBytes(stored, disk int64) int64 {
	return max(leastUnit, min(max(stored/64, largestUnit), disk/16))
}
