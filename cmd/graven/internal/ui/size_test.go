package ui

import (
	"math"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/words"
)

func TestSizes(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{
		"0": 0, "1": 1, "512B": 512, "4096": 4096, "4KiB": 4096, "4 KiB": 4096, "256MiB": 256 << 20, "4GiB": 4 << 30, "1TiB": 1 << 40,
		"9223372036854775807": math.MaxInt64,
		// as other programs write them
		"10G": 10 << 30, "10g": 10 << 30, "10 GiB": 10 << 30, " 10\u00a0GB\n": 10 << 30, "10gib": 10 << 30, "10Gi": 10 << 30, "1T": 1 << 40, "0.5TiB": 512 << 30,
		".5t": 512 << 30, "1.5 GiB": 1536 << 20, "4k": 4096, "1K": 1024, "64mb": 64 << 20, "1P": 1 << 50, "010G": 10 << 30, "1024.0": 1024, "512b": 512,
		"0.1GiB": 26215 * 4096, "1.3MiB": 333 * 4096, "1.1K": 1127, // rounded up
	} {
		got, err := words.ParseSize(text)
		if err != nil || got != want {
			t.Errorf("parseSize(%q) = %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "G", "KiB", ".", ".G", "-1", "1.5", "0.5B", "1,5G", "1e3", "1/2G", "10X", "10Gb/s", "10iB", "4 4KiB", "0x10", "9223372036854775808", "9007199254740992KiB",
		"8192P", "1KiBKiB", strings.Repeat("9", 100) + "G",
	} {
		if got, err := words.ParseSize(text); err == nil {
			t.Errorf("parseSize(%q) = %d, want an error", text, got)
		}
	}
	for n, want := range map[int64]string{0: "0 B", 1023: "1023 B", 4096: "4 KiB", 1536: "1.5 KiB", 256 << 20: "256 MiB", 5 << 40: "5 TiB"} {
		if got := words.Size(n); got != want {
			t.Errorf("humanSize(%d) = %q, want %q", n, got, want)
		}
	}
}

// FuzzSize: what is read is written so that it reads the same.
func FuzzSize(f *testing.F) {
	for _, s := range []string{"", "0", "4KiB", "1TiB", "99999999999999999999", "-4", "4 MiB", "B"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		n, err := words.ParseSize(text)
		if err != nil {
			return
		}
		if n < 0 {
			t.Fatalf("%q reads as %d", text, n)
		}
		s := Size(n)
		if m, err := words.ParseSize(s.String()); err != nil || m != n {
			t.Fatalf("%q reads as %d, is written as %q, reads as %d, %v", text, n, s.String(), m, err)
		}
	})
}
