package volume

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/format"
)

// writeDisk is for a release with a new format: it adds a disk to testdata. Never replace one that was released.
var writeDisk = flag.String("write-disk", "", "write a disk for later releases to testdata/`NAME`.tar.gz")

// releasedLog is a log between two gateways.
type releasedLog struct {
	Chain logformat.Chain
	Trim  uint64
}

// fillReleased writes to a disk what each way of writing leaves behind: in checkpoints, in segments and in the log.
func fillReleased(t *testing.T, d *disk) {
	t.Helper()
	for i := range 6 {
		v := d.open()
		d.write(v, byte(i+1), uint64(i)<<18, 1<<18)
		if err := v.Zero(context.Background(), uint64(i)<<18+4096, 8192); err != nil {
			t.Fatal(err)
		}
		for at := 3; at < 64 && i > 0; at += 2 { // the same again, so that the segment before holds half of its blocks, and is merged
			d.write(v, byte(i), uint64(i-1)<<18+uint64(at)*block, block)
		}
		for made := i != 4; !made; { // four segments make a checkpoint
			v.state.mu.Lock()
			made = v.state.layout.Head().Checkpoint.Number > 0
			v.state.mu.Unlock()
		}
		if err := v.Close(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	v := d.open()
	d.write(v, 9, 100, 5000)
	kill(v)
}

// fillSnapshots adds snapshots: one with its own map, which a clone needs, one to which the disk was rolled back, and one in the log alone.
func fillSnapshots(t *testing.T, d *disk) {
	t.Helper()
	ctx := context.Background()
	v := d.open()
	one := take(t, v, "one")
	d.write(v, 21, 3<<20, 1<<16)
	two := take(t, v, "two")
	if err := errors.Join(v.HoldSnapshot(ctx, one, format.ID{9}, true), v.Rollback(ctx, two), v.Close(ctx)); err != nil {
		t.Fatal(err)
	}
	v = d.open()
	d.write(v, 0, 3<<20, 1<<16)
	if err := v.Close(ctx); err != nil {
		t.Fatal(err)
	}
	v = d.open()
	d.write(v, 9, 100, 5000)
	take(t, v, "three")
	kill(v)
}

func wantSnapshots(t *testing.T, d *disk) {
	t.Helper()
	v := d.open()
	defer kill(v)
	if all := names(v); all != "one two three" {
		t.Fatalf("snapshots %s", all)
	}
	for name, value := range map[string]byte{"one": 0, "two": 21, "three": 0} {
		wantPast(t, v, name, 3<<20, fill(value, 1<<16))
		wantPast(t, v, name, 0, append(fill(1, 100), fill(9, 5000)...))
	}
	if !v.state.layout.Holds(v.state.layout.Snapshots()[0].ID, format.ID{9}) {
		t.Error("the clone has lost its snapshot")
	}
}

func wantReleased(t *testing.T, d *disk) {
	t.Helper()
	v := d.open()
	defer kill(v)
	v.state.mu.Lock()
	if l := v.state.layout; l.Head().Checkpoint.Number == 0 || l.Behind() == 0 || l.Extents() == 0 {
		t.Errorf("checkpoint %d, %d segments behind it, %d extents in the log: want some of each", l.Head().Checkpoint.Number, l.Behind(), l.Extents())
	}
	v.state.mu.Unlock()
	wantReleasedContent(d, v)
}

func wantReleasedContent(d *disk, v *Volume) {
	d.t.Helper()
	d.want(v, 0, fill(1, 100))
	d.want(v, 100, fill(9, 5000))
	d.want(v, 5100, make([]byte, 4096+8192-5100))
	for i := range 6 {
		d.want(v, uint64(i)<<18+12288, fill(byte(i+1), 1<<18-12288))
	}
	d.want(v, 6<<18, make([]byte, testSize-6<<18))
}

// TestReleasedDisks opens a disk of each released format.
func TestReleasedDisks(t *testing.T) {
	t.Parallel()
	if *writeDisk != "" {
		d := newDisk(t)
		fillReleased(t, d)
		if strings.Contains(*writeDisk, "snapshots") {
			fillSnapshots(t, d)
		}
		if err := os.WriteFile(filepath.Join("testdata", *writeDisk+".tar.gz"), pack(t, d), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	names, err := filepath.Glob("testdata/*.tar.gz")
	if err != nil || len(names) == 0 {
		t.Fatalf("%v, %v", names, err)
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			d := newDisk(t)
			unpack(t, d, b)
			if strings.Contains(name, "snapshots") {
				wantSnapshots(t, d)
			} else {
				wantReleased(t, d)
			}
		})
	}
}

// pack returns an archive of the log's ring, what its next writer knows, and the store.
func pack(t *testing.T, d *disk) []byte {
	t.Helper()
	var b bytes.Buffer
	zip := gzip.NewWriter(&b)
	out := tar.NewWriter(zip)
	add := func(name string, content []byte) {
		err := out.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(content))})
		if err == nil {
			_, err = out.Write(content)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	state, err := json.Marshal(releasedLog{d.log.chain, d.log.trim})
	if err != nil {
		t.Fatal(err)
	}
	add("log.json", state)
	add("ring", d.log.ring)
	root := os.DirFS(d.dir)
	err = d.store.List(context.Background(), "", func(name string, _ int64) error {
		content, err := io.ReadAll(must(t)(root.Open(name)))
		add("store/"+name, content)
		return err
	})
	if err := errors.Join(err, out.Close(), zip.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func must(t *testing.T) func(f io.Reader, err error) io.Reader {
	return func(f io.Reader, err error) io.Reader {
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
}

func unpack(t *testing.T, d *disk, b []byte) {
	t.Helper()
	zip, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	in := tar.NewReader(zip)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(in)
		if err != nil {
			t.Fatal(err)
		}
		switch object, stored := strings.CutPrefix(h.Name, "store/"); {
		case stored:
			err = d.store.Put(context.Background(), object, content)
		case h.Name == "ring":
			copy(d.log.ring, content)
		default:
			var state releasedLog
			err = json.Unmarshal(content, &state)
			d.log.chain, d.log.trim, d.epoch = state.Chain, state.Trim, 100
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
