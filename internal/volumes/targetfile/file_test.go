package targetfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/fault"
)

func example(t testing.TB) *File {
	key, err := NewKey()
	if err != nil {
		t.Fatal(err)
	}
	return &File{"offsite", "s3://b/p?region=x", "id", "007", "hush: #'", key.String(), "", ""}
}

func TestFolderKeepsAKey(t *testing.T) {
	d, f := Folder(filepath.Join(t.TempDir(), "targets")), example(t)
	if err := errors.Join(d.Write(f), d.Write(f), os.WriteFile(d.Path(".hidden"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := d.Write(example(t)); !errors.Is(err, fs.ErrExist) {
		t.Errorf("writing another identity: %v", err)
	}
	if got, err := d.Read(f.Name); err != nil || *got != *f {
		t.Errorf("the file has changed: %v", err)
	}
	if names, err := d.Names(); !slices.Equal(names, []string{f.Name}) {
		t.Errorf("the targets are %q: %v", names, err)
	}
	if info, err := os.Stat(d.Path(f.Name)); err != nil || info.Mode()&0o007 != 0 {
		t.Errorf("all users may use the file: %v", err)
	}
	if _, err := d.Read("../targets/offsite"); !errors.Is(err, fault.ErrInvalid) {
		t.Errorf("a path as a name: %v", err)
	}
}

func TestBandwidth(t *testing.T) {
	parse := func(value string) (*File, error) {
		return Parse("t", append(example(t).Encode(), "bandwidth: "+value...))
	}
	for value, want := range map[string]int64{"": 0, "off": 0, "20MiB": 20 << 20, "1.5 mb/s": 3 << 19} {
		if f, err := parse(value); err != nil {
			t.Errorf("%q: %v", value, err)
		} else if got, _ := f.BytesPerSecond(); got != want {
			t.Errorf("%q means %d, want %d", value, got, want)
		}
	}
	for _, value := range []string{"0", "20", "-1MiB", "100Mbit"} {
		if _, err := parse(value); !strings.Contains(fmt.Sprint(err), "bandwidth must be") {
			t.Errorf("%q: %v", value, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	good := string(example(f).Encode())
	for _, seed := range []string{good, "", "hush", good + "hush: 1", good[:len(good)-3] + "hush", "url: *hush"} {
		if _, err := Parse("t", []byte(seed)); (err == nil) != (seed == good) {
			f.Errorf("%q: %v", seed, err)
		}
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if file, err := Parse("t", []byte(text)); strings.Contains(fmt.Sprint(file, err), "hush") {
			t.Errorf("%v, %v repeats the file", file, err)
		}
	})
}
