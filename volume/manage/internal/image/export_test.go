package image

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// pastMemory is a snapshot in memory. Holes and changes are blocks with these letters in a text; an answer has a few blocks at most.
type pastMemory struct{ blocks, changes string }

func (m pastMemory) Size() uint64 { return uint64(len(m.blocks)) * 4096 }

func (m pastMemory) Read(_ context.Context, p []byte, off uint64) error {
	for i := range p {
		p[i] = m.blocks[(off+uint64(i))/4096]
	}
	return nil
}

func (m pastMemory) states(text string, mark byte, off, n uint64, f func(uint64, bool) bool) error {
	for i := off / 4096; i < min((off+n)/4096, off/4096+5); i++ {
		if !f(4096, text[i] == mark) {
			return nil
		}
	}
	return nil
}

func (m pastMemory) Allocation(_ context.Context, off, n uint64, f func(uint64, bool) bool) error {
	return m.states(m.blocks, '.', off, n, f)
}

func (m pastMemory) Changes(_ context.Context, _ string, off, n uint64, f func(uint64, bool) bool) error {
	return m.states(m.changes, 'c', off, n, f)
}

// partList writes parts as text, in blocks.
type partList struct{ strings.Builder }

func (l *partList) Data(off uint64, p []byte) error {
	_, err := fmt.Fprintf(l, "%d:%d%c ", off/4096, len(p)/4096, p[0])
	return err
}

func (l *partList) Zero(off, n uint64) error { return l.Data(off, bytes.Repeat([]byte("."), int(n))) }

func (l *partList) End() error { l.WriteString("e"); return nil }

func TestCopyParts(t *testing.T) {
	t.Parallel()
	s := pastMemory{
		blocks:  "aabb....cccccccccc..dd" + strings.Repeat(".", 30) + "z",
		changes: ".c..cc..cccc.......ccc" + strings.Repeat(".", 30) + "c",
	}
	for older, want := range map[string]string{
		"":       "0:4a 8:2c 10:5c 15:3c 20:2d 52:1z e",
		"monday": "1:1a 4:1. 5:1. 8:2c 10:2c 19:1. 20:2d 52:1z e",
	} {
		var got partList
		var copied atomic.Uint64
		if err := copyParts(t.Context(), s, older, &got, &copied); err != nil {
			t.Error(err)
		}
		if got.String() != want {
			t.Errorf("since %q: %s, want %s", older, got.String(), want)
		}
	}
}

// A raw image has holes if it is a file, and zeroes if it is a pipe or appended to a file.
func TestRawWriter(t *testing.T) {
	t.Parallel()
	s := pastMemory{blocks: "a....b....................................."}
	want := make([]byte, s.Size())
	copy(want, bytes.Repeat([]byte("a"), 4096))
	copy(want[5*4096:], bytes.Repeat([]byte("b"), 4096))
	var pipe bytes.Buffer
	path, copied := filepath.Join(t.TempDir(), "raw"), atomic.Uint64{}
	if err := copyParts(t.Context(), s, "", NewRawWriter(&pipe, s.Size()), &copied); err != nil ||
		!bytes.Equal(pipe.Bytes(), want) {
		t.Errorf("a pipe gets %d bytes, %v", pipe.Len(), err)
	}
	for i, flag := range []int{os.O_CREATE, os.O_APPEND} {
		f, err := os.OpenFile(path, os.O_RDWR|flag, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		err = copyParts(t.Context(), s, "", NewRawWriter(f, s.Size()), &copied)
		got, rerr := os.ReadFile(path)
		if err := errors.Join(err, rerr, f.Close()); err != nil || !bytes.Equal(got, bytes.Repeat(want, i+1)) {
			t.Errorf("a file has %d bytes after %d images, %v", len(got), i+1, err)
		}
	}
}
