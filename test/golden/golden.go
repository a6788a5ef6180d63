package golden

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

const (
	perLine = 16
	maxSize = 1 << 20 // maximum number of bytes in a file
)

// update is read-only: the command line sets it.
var update = flag.Bool("update", false, "rewrite the golden files with the present encoding")

// Check compares got with testdata/name.golden and returns the file's bytes.
func Check(tb testing.TB, name string, got []byte) []byte {
	tb.Helper()
	path := filepath.Join("testdata", name+".golden")
	if *update {
		write(tb, path, got)
	}
	want := Read(tb, name)
	if at := differ(got, want); at >= 0 {
		tb.Errorf("%s: %d bytes were encoded, the file has %d; they differ from byte %d on. Encoded:\n%sFile:\n%s",
			path, len(got), len(want), at, dump(around(got, at)), dump(around(want, at)))
	}
	return want
}

// Read returns the bytes of testdata/name.golden. It is for a format that is read, and no longer written.
func Read(tb testing.TB, name string) []byte {
	tb.Helper()
	path := filepath.Join("testdata", name+".golden")
	text, err := os.ReadFile(path)
	if err != nil {
		tb.Fatalf("%v; to create the file of a new format, run the test with -update", err)
	}
	want, err := parse(string(text))
	if err != nil {
		tb.Fatalf("%s: %v", path, err)
	}
	return want
}

// Text compares a text with the file at a path.
func Text(tb testing.TB, path, got string) {
	tb.Helper()
	if *update {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(got), 0o600)); err != nil {
			tb.Fatal(err)
		}
	}
	if want, err := os.ReadFile(path); err != nil || string(want) != got {
		at := max(0, differ([]byte(got), want))
		tb.Errorf("%s (%v) differs from line %d on; if that is intended, run the test with -update. Now it would be:\n%s", path, err, 1+strings.Count(got[:at], "\n"), got)
	}
}

func write(tb testing.TB, path string, b []byte) {
	tb.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		tb.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(dump(b)), 0o600); err != nil {
		tb.Fatal(err)
	}
}

// differ returns the first offset at which a and b differ, or -1.
func differ(a, b []byte) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	if len(a) != len(b) {
		return min(len(a), len(b))
	}
	return -1
}

// around returns the bytes of four lines, beginning with the line that contains offset at.
func around(b []byte, at int) []byte {
	from := min(at/perLine*perLine, len(b))
	return b[from:min(from+4*perLine, len(b))]
}

// dump returns b as a hex dump.
func dump(b []byte) string {
	var out strings.Builder
	var before []byte
	same := false
	for at := 0; at < len(b); at += perLine {
		line := b[at:min(at+perLine, len(b))]
		if bytes.Equal(line, before) {
			if !same {
				out.WriteString("*\n")
			}
			same = true
			continue
		}
		before, same = line, false
		fmt.Fprintf(&out, "%08x  %-*s  |%s|\n", at, 3*perLine-1, fmt.Sprintf("% x", line), printable(line))
	}
	fmt.Fprintf(&out, "%08x\n", len(b))
	return out.String()
}

func printable(b []byte) string {
	out := bytes.Clone(b)
	for i, c := range out {
		if c < ' ' || c > '~' || c == '|' {
			out[i] = '.'
		}
	}
	return string(out)
}

// parse returns the bytes of a hex dump.
func parse(text string) ([]byte, error) {
	var out []byte
	same := false
	for n, line := range strings.Split(strings.TrimSpace(text), "\n") {
		if line == "*" {
			same = true
			continue
		}
		at, b, err := parseLine(line)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n+1, err)
		}
		if same && len(out) >= perLine {
			for len(out) < at {
				out = append(out, out[len(out)-perLine:]...)
			}
		}
		if len(out) != at {
			return nil, fmt.Errorf("line %d: offset %#x, but there are %#x bytes before it", n+1, at, len(out))
		}
		out, same = append(out, b...), false
	}
	return out, nil
}

// parseLine returns a line's offset and bytes. It ignores the text column.
func parseLine(line string) (int, []byte, error) {
	line, _, _ = strings.Cut(line, "|")
	offset, rest, _ := strings.Cut(line, " ")
	at, err := strconv.ParseUint(offset, 16, 32)
	if err != nil || at > maxSize {
		return 0, nil, fmt.Errorf("offset %q must be hexadecimal and at most %#x", offset, maxSize)
	}
	b, err := hex.DecodeString(strings.ReplaceAll(strings.TrimSpace(rest), " ", ""))
	return int(at), b, err
}
