package rbddiff

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
)

func checkOf(file []byte) (*Check, error) {
	r, err := NewReader(bytes.NewReader(file))
	for err == nil {
		_, err = r.Next()
	}
	if errors.Is(err, io.EOF) {
		return r.Check(), nil
	}
	return nil, err
}

// A checked file is the plain one and a trailer. No byte of it can change unnoticed, and only the trailer as a whole can be lost.
func TestCheckedFile(t *testing.T) {
	t.Parallel()
	want := Check{From: [16]byte{1}, To: [16]byte{2}}
	write := func(end func(*Writer) error) []byte {
		var b bytes.Buffer
		w, err := NewWriter(&b, Header{From: "mon", To: "tue", Size: 4096})
		if err := errors.Join(err, w.Data(10, []byte("some data")), w.Zero(100, 50), end(w)); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	plain, file := write((*Writer).End), write(func(w *Writer) error { return w.EndChecked(want) })
	if c, err := checkOf(file); err != nil || c == nil || *c != want || !bytes.HasPrefix(file, plain) {
		t.Fatalf("%v, %v", c, err)
	}
	for i := range file {
		for by := 1; by < 256; by += 9 {
			changed := slices.Clone(file)
			changed[i] ^= byte(by)
			if _, err := checkOf(changed); err == nil {
				t.Errorf("byte %d was changed unnoticed", i)
			}
		}
		if c, err := checkOf(file[:i]); c != nil || errors.Is(err, io.ErrUnexpectedEOF) == (i == len(plain)) {
			t.Errorf("cut at %d: %v, %v", i, c, err)
		}
	}
	if _, err := checkOf(slices.Concat(file, file)); err == nil {
		t.Error("two files are read as one")
	}
}
