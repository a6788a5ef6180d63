package ui

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Size is a flag's value in bytes, written as 4096, 4KiB, 256M, 10G or 0.5TiB.
type Size int64

// sizeUnits is read-only; the largest comes first.
var sizeUnits = []struct {
	name  string
	bytes int64
}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}}

// String writes the size so that Set reads the same number again.
func (s *Size) String() string {
	for _, u := range sizeUnits[:len(sizeUnits)-1] {
		if n := int64(*s); n != 0 && n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.name
		}
	}
	return strconv.FormatInt(int64(*s), 10)
}

// Set reads a size.
func (s *Size) Set(text string) error {
	n, err := ParseSize(text)
	if err != nil {
		return err
	}
	*s = Size(n)
	return nil
}

// Type is what help calls the value.
func (s *Size) Type() string { return "SIZE" }

var (
	errSize  = errors.New("must be a number of bytes, or one with a unit such as 4KiB, 256M, 10G or 0.5TiB; G is GiB, 2^30 bytes")
	sizeText = regexp.MustCompile(`^([0-9]+|[0-9]*\.[0-9]+|[0-9]+\.)[\s\p{Zs}]*(?:([KMGTPkmgtp])[Ii]?)?[Bb]?$`)
)

// maxSizeText bounds the digits of a size.
const maxSizeText = 64

// ParseSize reads a size. Units are powers of 1024 however they are written, as in qemu-img,
// lvcreate and rbd.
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

// wholeBytes rounds up a size that is not a whole number of bytes, such as 0.1GiB. For units from
// MiB on, it rounds to 4 KiB, the block size of disks and rings.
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

// HumanSize formats a number of bytes with a unit, to one decimal.
func HumanSize[T ~int64 | ~uint64 | ~int](n T) string {
	for _, u := range sizeUnits[:len(sizeUnits)-1] {
		if float64(n) >= float64(u.bytes) {
			text := strconv.FormatFloat(float64(n)/float64(u.bytes), 'f', 1, 64)
			return strings.TrimSuffix(text, ".0") + " " + u.name
		}
	}
	return fmt.Sprintf("%d B", n)
}

// decimal is a whole number in a flag. It reads 010 as ten, where pflag reads eight.
type decimal struct{ pflag.Value }

var (
	wholeType   = regexp.MustCompile(`^u?int[0-9]*$`)
	wholeNumber = regexp.MustCompile(`^([+-]?)0*([0-9]+)$`)
)

// ReadDecimal makes all whole numbers in the flags of a command and its subcommands decimal.
func ReadDecimal(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if wholeType.MatchString(f.Value.Type()) {
			f.Value = decimal{f.Value}
		}
	})
	for _, sub := range cmd.Commands() {
		ReadDecimal(sub)
	}
}

// Set reads a number.
func (d decimal) Set(text string) error {
	m := wholeNumber.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return errors.New("must be a whole number")
	}
	if d.Value.Set(m[1]+m[2]) != nil {
		return errors.New("is out of range")
	}
	return nil
}

// ExactSize formats a size, with the number of bytes.
func ExactSize(n int64) string { return fmt.Sprintf("%s (%d bytes)", HumanSize(n), n) }
