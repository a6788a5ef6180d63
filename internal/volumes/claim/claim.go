package claim

import (
	"cmp"
	"errors"
	"regexp"
)

// The uses besides file systems.
const (
	Block     = "block"
	BlockMany = "block-many" // with the mode ReadWriteMany
)

// Claim is a PersistentVolumeClaim.
type Claim struct {
	Namespace, Name string
	// Use is a file system, Block or BlockMany.
	Use string
}

var pattern = regexp.MustCompile(
	`^([a-z0-9][a-z0-9-]{0,62})/([a-z0-9][a-z0-9.-]{0,252})(?::(ext4|xfs|block|block-many))?$`)

// Parse reads NAMESPACE/NAME:USE. The default use is ext4.
func Parse(text string) (Claim, error) {
	m := pattern.FindStringSubmatch(text)
	if m == nil {
		return Claim{}, errors.New("must be NAMESPACE/NAME:USE, where USE is ext4, xfs, block or block-many")
	}
	return Claim{m[1], m[2], cmp.Or(m[3], "ext4")}, nil
}

// String returns what Parse reads.
func (c Claim) String() string { return c.Namespace + "/" + c.Name + ":" + c.Use }

// IsBlock reports whether pods get the disk itself.
func (c Claim) IsBlock() bool { return c.Use == Block || c.Use == BlockMany }
