package grant

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// Owners says to whom a volume belonged when a store grant was issued. A daemon that has seen a later grant with other owners refuses this one.
type Owners struct {
	// Digest stands for the owner and the groups; see OwnersDigest.
	Digest string `json:"digest"`
	// Generation is the cluster's, and Revision that of the record which named the owners. Together they never decrease.
	Generation uint64 `json:"generation,omitempty"`
	Revision   int64  `json:"revision"`
}

// OwnersDigest returns 32 hexadecimal digits that stand for an owner and groups, in any order.
func OwnersDigest(owner string, groups []string) string {
	sum := sha256.Sum256([]byte(owner + "\n" + strings.Join(slices.Sorted(slices.Values(groups)), "\n")))
	return hex.EncodeToString(sum[:16])
}

// After reports whether o is from a later state of the control plane than other.
func (o Owners) After(other Owners) bool {
	return cmp.Or(cmp.Compare(o.Generation, other.Generation), cmp.Compare(o.Revision, other.Revision)) > 0
}
