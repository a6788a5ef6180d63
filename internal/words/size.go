package words

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// sizeUnits is read-only; the largest comes first.
var sizeUnits = []struct {
	name  string
	bytes int64
}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}}

// Size formats a number of bytes with a unit, to one decimal.
func Size[T ~int64 | ~uint64 | ~int](n T) string {
	for _, u := range sizeUnits[:len(sizeUnits)-1] {
		if float64(n) >= float64(u.bytes) {
			text := strconv.FormatFloat(float64(n)/float64(u.bytes), 'f', 1, 64)
			return strings.TrimSuffix(text, ".0") + " " + u.name
		}
	}
	return fmt.Sprintf("%d B", n)
}

// ExactSize formats a size, with the number of bytes.
func ExactSize(n int64) string { return fmt.Sprintf("%s (%d bytes)", Size(n), n) }

// FlagSize formats a size so that [ParseSize] reads the same number again.
func FlagSize[T ~int64 | ~uint64 | ~int](bytes T) string {
	n := int64(bytes)
	for _, u := range sizeUnits[:len(sizeUnits)-1] {
		if n != 0 && n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

var (
	errSize  = errors.New("must be a number of bytes, or one with a unit such as 4KiB, 256M, 10G or 0.5TiB; G is GiB, 2^30 bytes")
	sizeText = regexp.MustCompile(`^([0-9]+|[0-9]*\.[0-9]+|[0-9]+\.)[\s\p{Zs}]*(?:([KMGTPkmgtp])[Ii]?)?[Bb]?$`)
)

// maxSizeText bounds the digits of a size.
const maxSizeText = 64

// ParseSize reads a size. Units are powers of 1024 however they are written, as in qemu-img, lvcreate and rbd.
func ParseSize(text string) (int64, error) {
	text = strings.TrimSpace(text)
	m := sizeText.FindStringSubmatch(text)
	if m == nil || len(text) > maxSizeText {
		return 0, errSize
	}
	power := strings.Index("BKMGTP", cmp.Or(strings.ToUpper(m[2]), "B"))
	n, ok := new(big.Rat).SetString(m[1])
	if !ok || power == 0 && !n.IsInt() {
		return 0, errSize
	}
	bytes := wholeBytes(n.Mul(n, new(big.Rat).SetInt64(1<<(10*power))), power)
	if !bytes.IsInt64() {
		return 0, fmt.Errorf("%s is too large", text)
	}
	return bytes.Int64(), nil
}

// wholeBytes rounds a size up that is not a whole number of bytes, such as 0.1GiB: from MiB on to blocks of 4 KiB, of which
// disks and rings consist.
func wholeBytes(n *big.Rat, power int) *big.Int {
	step := big.NewInt(1)
	if power > 1 && !n.IsInt() {
		step.SetInt64(4096)
	}
	n.Quo(n, new(big.Rat).SetInt(step))
	steps, rest := new(big.Int).QuoRem(n.Num(), n.Denom(), new(big.Int))
	if rest.Sign() > 0 {
		steps.Add(steps, big.NewInt(1))
	}
	return steps.Mul(steps, step)
}

var (
	bitUnit   = regexp.MustCompile(`[KMGTkmgt]i?b$`)
	thousands = regexp.MustCompile(`^[1-9][0-9]{0,2}\.[0-9]{3}[^0-9]`)
)

// RateNote says how a rate is read whose unit looks like bits, as in 1Gb/s, or whose dot may separate thousands, as in
// 2.000MiB. It returns "" for other texts.
func RateNote(text string) string {
	size := strings.TrimSuffix(strings.TrimSpace(text), "/s")
	switch n, err := ParseSize(size); {
	case err != nil:
	case bitUnit.MatchString(size):
		return fmt.Sprintf("%s is read as %s/s, in bytes; if you mean bits, write %s", text, Size(n), FlagSize(n/8))
	case thousands.MatchString(size):
		return fmt.Sprintf("%s is read as %s/s; if the dot separates thousands, leave it out", text, Size(n))
	}
	return ""
}
