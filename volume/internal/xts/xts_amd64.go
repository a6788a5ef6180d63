package xts

import (
	"encoding/binary"
	"math/bits"

	"golang.org/x/sys/cpu"
)

// schedule has the 15 round keys of AES-256.
type schedule [60]uint32

type aesni struct{ encrypt, decrypt, tweak schedule }

// accelerated returns nil if the CPU lacks AES-NI.
func accelerated(key *[64]byte) blockCipher {
	if !cpu.X86.HasAES {
		return nil
	}
	c := &aesni{encrypt: expand(key[:32]), tweak: expand(key[32:])}
	for round := range 15 { // the equivalent inverse cipher of FIPS 197
		copy(c.decrypt[4*round:][:4], c.encrypt[4*(14-round):])
		if round > 0 && round < 14 {
			invMixColumns((*[4]uint32)(c.decrypt[4*round:]))
		}
	}
	return c
}

// expand is the key expansion of FIPS 197, on little-endian words.
func expand(key []byte) (w schedule) {
	for i := range w {
		switch {
		case i < 8:
			w[i] = binary.LittleEndian.Uint32(key[4*i:])
		case i%8 == 0:
			w[i] = w[i-8] ^ subWord(bits.RotateLeft32(w[i-1], -8)) ^ 1<<(i/8-1)
		case i%8 == 4:
			w[i] = w[i-8] ^ subWord(w[i-1])
		default:
			w[i] = w[i-8] ^ w[i-1]
		}
	}
	return w
}

func (c *aesni) Encrypt(dst, src []byte, number uint64) {
	encryptBlock(&c.encrypt, &c.tweak, (*[block]byte)(dst), (*[block]byte)(src), number)
}

func (c *aesni) Decrypt(dst, src []byte, number uint64) {
	decryptBlock(&c.decrypt, &c.tweak, (*[block]byte)(dst), (*[block]byte)(src), number)
}

func subWord(w uint32) uint32

//go:noescape
func invMixColumns(key *[4]uint32)

//go:noescape
func encryptBlock(keys, tweak *schedule, dst, src *[block]byte, number uint64)

//go:noescape
func decryptBlock(keys, tweak *schedule, dst, src *[block]byte, number uint64)
