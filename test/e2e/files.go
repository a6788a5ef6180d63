package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// RandomBytes is the same for the same seed.
func RandomBytes(seed uint64, n int) []byte {
	r := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)})
	b := make([]byte, n)
	_, _ = r.Read(b)
	return b
}

// Compare fails unless both are the same; it names the first difference.
func Compare(t *testing.T, got, want []byte) {
	t.Helper()
	if bytes.Equal(got, want) {
		return
	}
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("byte %d of %d differs (want %d bytes)", i, len(got), len(want))
		}
	}
	t.Fatalf("%d bytes, want %d", len(got), len(want))
}

// PIDGone says whether a process that is not our child has ended.
func PIDGone(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return errors.Is(err, os.ErrNotExist) || bytes.Contains(stat, []byte(") Z ")) // a zombie
}

// WriteFile writes a file that only its owner can read.
func WriteFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TextOf returns a file's content.
func TextOf(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// UnitHas reports whether a unit's file lists a word for a key.
func UnitHas(t *testing.T, file, key, word string) bool {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if words, ok := strings.CutPrefix(line, key+"="); ok && slices.Contains(strings.Fields(words), word) {
			return true
		}
	}
	return false
}

// Path returns the absolute path of a file of the repository.
func Path(name string) string {
	dir, _ := os.Getwd() // without a folder, the caller does not find the file
	for ; filepath.Dir(dir) != dir; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return filepath.Join(dir, name)
}
