package ui

import (
	"strings"
	"testing"
)

func TestBitRatesAreExplained(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"--bandwidth 1Gb/s": "note: --bandwidth 1Gb/s is read as 1 GiB/s, in bytes; if you mean bits, write 128MiB",
		"--rate=80mb":       "note: --rate 80mb is read as 80 MiB/s, in bytes; if you mean bits, write 10MiB",
		"--bandwidth 1GB/s": "", "--size 1Gb": "", "--copy-rate": "",
	} {
		var out strings.Builder
		noteBitRates(&out, strings.Fields(args))
		if got := strings.Join(strings.Fields(out.String()), " "); got != want {
			t.Errorf("%s: %q, want %q", args, got, want)
		}
	}
}

func TestRatesWithADotAsSeparatorAreExplained(t *testing.T) {
	t.Parallel()
	const note = "is read as 2 MiB/s; if the dot separates thousands, leave it out"
	for value, want := range map[string]string{
		"2.000MiB": "note: --bandwidth 2.000MiB " + note, "2.000M/s": "note: --bandwidth 2.000M/s " + note,
		"2.5MiB": "", "0.125GiB": "", "2000MiB": "", "2.000": "",
	} {
		var out strings.Builder
		noteBitRates(&out, []string{"--bandwidth", value})
		if got := strings.Join(strings.Fields(out.String()), " "); got != want {
			t.Errorf("%s: %q, want %q", value, got, want)
		}
	}
}
