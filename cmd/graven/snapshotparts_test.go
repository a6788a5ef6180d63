package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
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
func (l *partList) End() error               { l.WriteString("e"); return nil }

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
	if err := copyParts(t.Context(), s, "", newRawWriter(&pipe, s.Size()), &copied); err != nil || !bytes.Equal(pipe.Bytes(), want) {
		t.Errorf("a pipe gets %d bytes, %v", pipe.Len(), err)
	}
	for i, flag := range []int{os.O_CREATE, os.O_APPEND} {
		f, err := os.OpenFile(path, os.O_RDWR|flag, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		err = copyParts(t.Context(), s, "", newRawWriter(f, s.Size()), &copied)
		got, rerr := os.ReadFile(path)
		if err := errors.Join(err, rerr, f.Close()); err != nil || !bytes.Equal(got, bytes.Repeat(want, i+1)) {
			t.Errorf("a file has %d bytes after %d images, %v", len(got), i+1, err)
		}
	}
}

// A file has its name only when it is complete.
func TestWriteWhole(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "file")
	broken := errors.New("broken")
	if err := writeWhole(path, func(f *os.File) error {
		_, err := io.WriteString(f, "half")
		return errors.Join(err, broken)
	}); !errors.Is(err, broken) {
		t.Error(err)
	}
	if left, _ := os.ReadDir(filepath.Dir(path)); len(left) > 0 {
		t.Errorf("left are %v", left)
	}
	for i := range 2 {
		if err := writeWhole(path, func(f *os.File) error { _, err := io.WriteString(f, "whole"); return err }); (err == nil) != (i == 0) {
			t.Errorf("the same name for file %d: %v", i, err)
		}
	}
	if got, err := os.ReadFile(path); string(got) != "whole" {
		t.Errorf("%q, %v", got, err)
	}
}

// Whatever is typed wrong is answered with what to do.
func TestExportErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		line   string
		status int
		want   string
	}{
		{"export", exitUsage, "VOLUME@SNAPSHOT is missing"},
		{"export v1", exitUsage, "such as v1@monday"},
		{"export v1@tuesday", exitFailed, "`graven volume snapshot ls v1` lists them"},
		{"export v1@monday --from v1@monday", exitUsage, "name an older one"},
		{"export v1@monday --from v2@sunday", exitUsage, "a snapshot of the same volume"},
		{"export v1@monday --from sunday", exitFailed, "has no snapshot sunday"},
		{"export v1@monday --from sunday --format raw", exitUsage, "leave out --from"},
		{"export v1@monday --format qcow2", exitUsage, "must be one of diff, raw"},
		{"export v1@monday --out /", exitFailed, "/ already exists"},
		{"export v1@monday --socket /nonexistent/v1", exitFailed, "run the command on that host"},
		{"import v1", exitFailed, "the standard input: it is empty"},
		{"import v2 x", exitFailed, "`graven volume ls` lists the volumes"},
		{"import v1 x --format ova", exitUsage, "must be one of "},
		{"export-diff", exitUsage, "did you mean export?"},
	} {
		if status, said := newSnapshotServer().graven(t, append([]string{"volume"}, strings.Fields(c.line)...)...); status != c.status || !strings.Contains(said, c.want) {
			t.Errorf("%s: %d\n%s\nwant %d, %s", c.line, status, said, c.status, c.want)
		}
	}
	for line, want := range map[string]string{
		"volume export v1@": "v1@monday\n", "volume export v1@tuesday --from=m": "\nmonday\n", "volume export v1@tuesday --format=": "diff\n", "volume import ": "v1\n",
	} {
		if _, said := newSnapshotServer().graven(t, append([]string{"__complete"}, strings.Split(line, " ")...)...); !strings.Contains("\n"+said, want) {
			t.Errorf("%q is completed with %s, want %s", line, said, want)
		}
	}
}
