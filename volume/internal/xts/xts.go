package xts

import (
	"crypto/aes"

	portable "golang.org/x/crypto/xts"
)

const block = 4096

// Cipher has a key. Make it with [New].
type Cipher struct{ one blockCipher }

// blockCipher works on one block.
type blockCipher interface {
	Encrypt(dst, src []byte, number uint64)
	Decrypt(dst, src []byte, number uint64)
}

// New returns the cipher for a key: 32 bytes for the data, and 32 for the tweak.
func New(key *[64]byte) *Cipher {
	if fast := accelerated(key); fast != nil {
		return &Cipher{fast}
	}
	return newPortable(key)
}

func newPortable(key *[64]byte) *Cipher {
	c, _ := portable.NewCipher(aes.NewCipher, key[:]) // the length is valid
	return &Cipher{c}
}

// Encrypt encrypts consecutive blocks, the first of which has a number.
func (c *Cipher) Encrypt(dst, src []byte, first uint64) {
	for at := 0; at < len(src); at += block {
		c.one.Encrypt(dst[at:at+block], src[at:at+block], first+uint64(at/block))
	}
}

// Decrypt is the reverse of Encrypt, in place.
func (c *Cipher) Decrypt(p []byte, first uint64) {
	for at := 0; at < len(p); at += block {
		c.one.Decrypt(p[at:at+block], p[at:at+block], first+uint64(at/block))
	}
}
