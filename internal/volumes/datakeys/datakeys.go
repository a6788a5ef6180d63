package datakeys

import (
	"crypto/sha256"
	"fmt"
)

const (
	// Size is the size of a key of XTS-AES-256, in bytes.
	Size = 64
	// Max bounds a volume's data keys: its own key, and those of the encrypted volumes from which it descends.
	Max = 256
)

// Digest returns the text by which a volume recognizes its data keys.
func Digest(keys []byte) string { return fmt.Sprintf("%x", sha256.Sum256(keys)) }
