package xts

import (
	"bytes"
	"encoding/hex"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/testseed"
)

func both(key *[64]byte) map[string]*Cipher {
	return map[string]*Cipher{"fastest": New(key), "portable": newPortable(key)}
}

// The vectors 10 to 14 of IEEE 1619 have data units of 512 bytes, which begin as longer units do.
func TestVectors(t *testing.T) {
	t.Parallel()
	key, _ := hex.DecodeString("2718281828459045235360287471352662497757247093699959574966967627" +
		"3141592653589793238462643383279502884197169399375105820974944592")
	plain, got := make([]byte, block), make([]byte, block)
	for i := range plain {
		plain[i] = byte(i)
	}
	for name, c := range both((*[64]byte)(key)) {
		for number, want := range map[uint64]string{
			0xff:         vector10,
			0xffff:       "77a31251618a15e6b92d1d66dffe7b50",
			0xffffff:     "e387aaa58ba483afa7e8eb469778317e",
			0xffffffff:   "bf53d2dade78e822a4d949a9bc6766b0",
			0xffffffffff: "64497e5a831e4a932c09be3e5393376d",
		} {
			if c.Encrypt(got, plain, number); !strings.HasPrefix(hex.EncodeToString(got), want) {
				t.Errorf("%s encrypts unit %#x to %.32x", name, number, got)
			}
		}
	}
}

func TestAgainstTheLibrary(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(testseed.New(t), 0))
	random := func(n int) []byte {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(rng.Uint32())
		}
		return b
	}
	for skew := range 200 {
		key, first := (*[64]byte)(random(64)), rng.Uint64()>>rng.IntN(64)
		plain, got, want := random(3*block + skew)[skew:], random(3*block + skew/3)[skew/3:], random(3*block)
		for i := range 3 {
			newPortable(key).one.Encrypt(want[i*block:][:block], plain[i*block:][:block], first+uint64(i))
		}
		for name, c := range both(key) {
			if c.Encrypt(got, plain, first); !bytes.Equal(got, want) {
				t.Fatalf("%s encrypts block %d differently with the key %x", name, first, key)
			}
			if c.Decrypt(got, first); !bytes.Equal(got, plain) {
				t.Fatalf("%s decrypts block %d differently with the key %x", name, first, key)
			}
		}
	}
}

func BenchmarkBlock(b *testing.B) {
	p := make([]byte, block)
	for name, c := range both(&[64]byte{1}) {
		for way, f := range map[string]func(){
			"/encrypt": func() { c.Encrypt(p, p, 7) }, "/decrypt": func() { c.Decrypt(p, 7) },
		} {
			b.Run(name+way, func(b *testing.B) {
				for b.SetBytes(block); b.Loop(); {
					f()
				}
			})
		}
	}
}

const vector10 = "" +
	"1c3b3a102f770386e4836c99e370cf9bea00803f5e482357a4ae12d414a3e63b5d31e276f8fe4a8d66b317f9ac683f44" +
	"680a86ac35adfc3345befecb4bb188fd5776926c49a3095eb108fd1098baec70aaa66999a72a82f27d848b21d4a741b0" +
	"c5cd4d5fff9dac89aeba122961d03a757123e9870f8acf1000020887891429ca2a3e7a7d7df7b10355165c8b9a6d0a7d" +
	"e8b062c4500dc4cd120c0f7418dae3d0b5781c34803fa75421c790dfe1de1834f280d7667b327f6c8cd7557e12ac3a0f" +
	"93ec05c52e0493ef31a12d3d9260f79a289d6a379bc70c50841473d1a8cc81ec583e9645e07b8d9670655ba5bbcfecc6" +
	"dc3966380ad8fecb17b6ba02469a020a84e18e8f84252070c13e9f1f289be54fbc481457778f616015e1327a02b140f1" +
	"505eb309326d68378f8374595c849d84f4c333ec4423885143cb47bd71c5edae9be69a2ffeceb1bec9de244fbe15992b" +
	"11b77c040f12bd8f6a975a44a0f90c29a9abc3d4d893927284c58754cce294529f8614dcd2aba991925fedc4ae74ffac" +
	"6e333b93eb4aff0479da9a410e4450e0dd7ae4c6e2910900575da401fc07059f645e8b7e9bfdef33943054ff84011493" +
	"c27b3429eaedb4ed5376441a77ed43851ad77f16f541dfd269d50d6a5f14fb0aab1cbb4c1550be97f7ab4066193c4caa" +
	"773dad38014bd2092fa755c824bb5e54c4f36ffda9fcea70b9c6e693e148c151"
