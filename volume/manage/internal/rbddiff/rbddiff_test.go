package rbddiff

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
)

// small is a file as Ceph's doc/dev/rbd-diff.rst describes it: of a disk of 64 KiB, with 3 bytes at 256 and zeroes from 4096 to 8192.
const small = "rbd diff v1\n" +
	"f\x06\x00\x00\x00monday" +
	"t\x07\x00\x00\x00tuesday" +
	"s\x00\x00\x01\x00\x00\x00\x00\x00" +
	"w\x00\x01\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00abc" +
	"z\x00\x10\x00\x00\x00\x00\x00\x00\x00\x10\x00\x00\x00\x00\x00\x00" +
	"e"

func TestWriter(t *testing.T) {
	t.Parallel()
	var b bytes.Buffer
	w, err := NewWriter(&b, Header{"monday", "tuesday", 64 << 10})
	if err := errors.Join(err, w.Data(256, []byte("abc")), w.Zero(4096, 4096), w.End()); err != nil {
		t.Fatal(err)
	}
	if b.String() != small {
		t.Errorf("wrote\n%q, want\n%q", b.String(), small)
	}
}

// readAll returns the parts of a file, with how many bytes of data they have.
func readAll(file string) (h Header, parts []Part, data string, err error) {
	r, err := NewReader(strings.NewReader(file))
	if err != nil {
		return h, nil, "", err
	}
	for {
		p, err := r.Next()
		if errors.Is(err, io.EOF) {
			return r.Header(), parts, data, nil
		}
		if err != nil {
			return r.Header(), parts, data, err
		}
		b, err := io.ReadAll(r)
		if err != nil {
			return r.Header(), parts, data, err
		}
		parts, data = append(parts, p), data+string(b)
	}
}

func TestReader(t *testing.T) {
	t.Parallel()
	h, parts, data, err := readAll(small)
	if err != nil || h != (Header{"monday", "tuesday", 64 << 10}) || data != "abc" || len(parts) != 2 || parts[0] != (Part{256, 3, false}) || parts[1] != (Part{4096, 4096, true}) {
		t.Errorf("read %+v, %v, %q, %v", h, parts, data, err)
	}
	for i := range small { // cut off at every byte
		var wrong *Error
		if _, _, _, err := readAll(small[:i]); !errors.As(err, &wrong) || wrong.At > uint64(i) {
			t.Errorf("cut off at %d: %v", i, err)
		}
	}
	r, err := NewReader(strings.NewReader(small))
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // without reading the data
		if _, err := r.Next(); err != nil {
			t.Error(err)
		}
	}
}

// What breaks the rules is an error that names its place in the file.
func TestDamage(t *testing.T) {
	t.Parallel()
	head := "rbd diff v1\ns\x00\x00\x01\x00\x00\x00\x00\x00" // 21 bytes
	zero := func(off, n byte) string {
		return "z\x00" + string(off) + "\x00\x00\x00\x00\x00\x00\x00" + string(n) + "\x00\x00\x00\x00\x00\x00"
	}
	for name, c := range map[string]struct{ file, want string }{
		"another version":        {"rbd diff v2\n", `byte 0: it begins with "rbd diff v2\n"`},
		"no size":                {"rbd diff v1\ne", "byte 12: the disk's size is missing"},
		"two sizes":              {head + head[12:], `byte 21: a second record 's'`},
		"a long name":            {"rbd diff v1\nf\xff\xff\xff\xff", "byte 13: a snapshot's name of 4294967295 bytes"},
		"no name":                {"rbd diff v1\nt\x00\x00\x00\x00", "byte 13: a snapshot's name of 0 bytes"},
		"parts in another order": {head + zero(16, 1) + zero(1, 1) + "e", "byte 38: a part at 256 of the disk comes after one that ends at 4352"},
		"overlapping parts":      {head + zero(1, 2) + zero(2, 1) + "e", "byte 38: a part at 512"},
		"beyond the disk":        {head + "w\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\xff", "byte 21: a part of 18374686479671623680 bytes at 0 lies beyond"},
		"an overflow":            {head + "z\xff\xff\xff\xff\xff\xff\xff\xff\x02\x00\x00\x00\x00\x00\x00\x00", "byte 21: a part of 2 bytes"},
		"a header in the parts":  {head + zero(1, 1) + head[12:], "byte 38: a part begins with 's'"},
		"two files":              {small + small, "follows the end mark"},
	} {
		if _, _, _, err := readAll(c.file); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}

// What is read without an error is the same when it is written and read again.
func FuzzReader(f *testing.F) {
	f.Add([]byte(small))
	f.Add([]byte(small[:60]))
	f.Add([]byte("rbd diff v1\ns\x00\x00\x01\x00\x00\x00\x00\x00e"))
	f.Add([]byte("rbd diff v1\nt\x01\x00\x00\x00as\xff\xff\xff\xff\xff\xff\xff\xffw\x00\x00\x00\x00\x00\x00\x00\x00\xff\xff\xff\xff\xff\xff\xff\x00a"))
	f.Fuzz(func(t *testing.T, b []byte) {
		h, parts, data, err := readAll(string(b))
		if err != nil {
			return
		}
		var out bytes.Buffer
		w, err := NewWriter(&out, h)
		if err != nil {
			t.Fatal(err)
		}
		rest := data
		for _, p := range parts {
			if p.Zero {
				err = errors.Join(err, w.Zero(p.Off, p.Len))
				continue
			}
			err = errors.Join(err, w.Data(p.Off, []byte(rest[:p.Len])))
			rest = rest[p.Len:]
		}
		err = errors.Join(err, w.End())
		h2, parts2, data2, err2 := readAll(out.String())
		if err != nil || err2 != nil || h != h2 || len(parts) != len(parts2) || data != data2 {
			t.Errorf("%+v, %v, %v became %+v, %v, %v", h, parts, err, h2, parts2, err2)
		}
	})
}
