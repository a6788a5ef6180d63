package diskimage

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/disk"
)

// made runs a script in a folder that has the file disk, of 8 MiB with data in the first 3, and returns the path of the file out.
func made(t *testing.T, script string) (path string, data []byte) {
	t.Helper()
	dir, data := t.TempDir(), make([]byte, 8<<20)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(data[:3<<20])
	if err := os.WriteFile(filepath.Join(dir, "disk"), data, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(disk.Tool(t, "sh"), "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	path = filepath.Join(dir, "out")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return path, data
}

func identify(file []byte) Kind { return Identify(file[:min(len(file), BeginSize)], int64(len(file))) }

func TestIdentify(t *testing.T) {
	t.Parallel()
	disk.Tool(t, "qemu-img")
	for script, want := range map[string]string{
		"cp disk out":                                 "raw",
		"tar -cf out disk":                            "tar",
		"tar --format=v7 -cf out disk":                "tar",
		"tar --format=pax -cf out disk":               "tar",
		"gzip -1 <disk >out":                          "gzip",
		"qemu-img convert -O qcow2 disk out":          "qcow2",
		"qemu-img convert -O vdi disk out":            "VDI",
		"qemu-img convert -O qed disk out":            "QED",
		"qemu-img convert -O vpc disk out":            "a VHD",
		"qemu-img convert -O vmdk disk out":           "a VMDK",
		"yes | head -c 1048576 >out":                  "raw",
		"seq 100000 >out":                             "text",
		"head -c 100 disk >out":                       "less than a sector",
		"head -c 5000 disk >out":                      "raw",
		"tr '\\0' '<' </dev/zero | head -c 4096 >out": "raw",
	} {
		if _, file := made(t, script); !strings.Contains(identify(file).What, want) {
			t.Errorf("%s: %+v, want %s", script, identify(file), want)
		}
	}
	whole := func(text string) string { return text + strings.Repeat(" ", 4096-len(text)) }
	for _, text := range []string{
		whole("<!DOCTYPE html>"), whole("\n <html>"), whole("\xef\xbb\xbf<?xml version"), whole(`{"error": "denied"}`), whole(`[{"a":1}]`),
		"Not Found", "404", "\xff\xfeN\x00o\x00 \x00", strings.Repeat("Zugriff verweigert, Gr\xf6\xdfe\n", 99), "version https://git-lfs.github.com/spec/v1\n",
	} {
		if k := identify([]byte(text)); k.Format != "" || !strings.HasPrefix(k.What, "text") {
			t.Errorf("%.30q: %+v", text, k)
		}
	}
	for _, s := range signatures {
		file := bytes.Repeat([]byte{1}, 4096)
		if copy(file[s.at:], s.bytes); identify(file) != s.Kind {
			t.Errorf("%q: %+v, want %+v", s.bytes, identify(file), s.Kind)
		}
	}
	for _, begin := range []string{"KDMV", "conectix" + string(make([]byte, 55)) + "\x04"} { // a part of a VMDK, and the changes to a VHD
		if k := identify(append([]byte(begin), make([]byte, 4096)...)); k.Format != "" {
			t.Errorf("%.8s: %+v", begin, k)
		}
	}
}

// gpt returns the beginning of a disk with one partition.
func gpt(sector int, lastSector uint64) []byte {
	b, le := make([]byte, 2*sector+128*128), binary.LittleEndian
	h, entries := b[sector:], b[2*sector:]
	entries[0] = 1
	le.PutUint64(entries[40:], lastSector)
	copy(h, "EFI PART")
	le.PutUint64(h[72:], 2)
	le.PutUint32(h[80:], 128)
	le.PutUint32(h[84:], 128)
	le.PutUint32(h[88:], crc32.ChecksumIEEE(entries))
	return b
}

func TestClaim(t *testing.T) {
	t.Parallel()
	_, ext4 := made(t, "truncate -s 8M out; "+disk.Tool(t, "mkfs.ext4")+" -q out")
	_, random := made(t, "cp disk out")
	mbr := make([]byte, Sector)
	copy(mbr[446:], "\x80\x00\x00\x00\x83\x00\x00\x00\x00\x08\x00\x00\x00\x38\x00\x00")
	copy(mbr[510:], "\x55\xaa")
	for name, begin := range map[string][]byte{"ext4": ext4, "MBR": mbr, "GPT": gpt(512, 16383), "GPT of 4 KiB": gpt(4096, 2047)} {
		if size, _ := Claim(begin); size != 8<<20 {
			t.Errorf("%s claims %d bytes", name, size)
		}
	}
	copy(random[510:], "\x55\xaa")
	if size, by := Claim(random); size != 0 {
		t.Errorf("boot code is a %s of %d bytes", by, size)
	}
}

// A whole image is taken. One that was cut off is not, and neither is a raw disk that begins with one.
func TestProbe(t *testing.T) {
	t.Parallel()
	disk.Tool(t, "qemu-img")
	for _, how := range []string{"qcow2", "qcow2 -c", "qcow2 -o preallocation=full", "vmdk", "vmdk -o subformat=streamOptimized", "vdi", "vdi -o static=on", "vpc -o force_size", "vhdx", "qed", "parallels"} {
		format := strings.Fields(how)[0]
		path, file := made(t, "qemu-img convert -O "+how+" disk out")
		probe := func(size int64) (Facts, error) {
			if err := os.Truncate(path, size); err != nil {
				t.Fatal(err)
			}
			return Probe(t.Context(), path, format, size, 16<<40)
		}
		if f, err := probe(int64(len(file))); err != nil || f.Size != 8<<20 || f.Data < 3<<20 || f.Surplus {
			t.Errorf("%s: %+v, %v", how, f, err)
		}
		if f, err := probe(128 << 20); err == nil && !f.Surplus {
			t.Errorf("%s in a raw disk: %+v", how, f)
		}
		if f, err := probe(2 << 20); err == nil {
			t.Errorf("%s, cut off: %+v", how, f)
		}
	}
	path, file := made(t, "qemu-img create -f qcow2 -b disk -F raw out")
	if _, err := Probe(t.Context(), path, "qcow2", int64(len(file)), 16<<40); !errors.As(err, new(*NeedsError)) {
		t.Errorf("with a backing file: %v", err)
	}
}

// qemu-img finds nothing wrong with a qcow2 image that ends within its last cluster, and reads the rest as zeroes.
func TestProbeShortLastCluster(t *testing.T) {
	t.Parallel()
	disk.Tool(t, "qemu-img")
	for script, want := range map[string]error{
		"qemu-img convert -O qcow2 disk out; truncate -s -4096 out":                     ErrDamaged,
		"qemu-img convert -O qcow2 -o cluster_size=2M disk out; truncate -s -1536K out": ErrDamaged,
		"truncate -s 1000K disk; qemu-img convert -O qcow2 disk out":                    nil, // the disk ends within a cluster
		"truncate -s 1000K disk; qemu-img convert -O qcow2 -o extended_l2=on disk out":  nil,
		"qemu-img convert -O qcow2 -o preallocation=metadata disk out":                  nil,
	} {
		path, file := made(t, script)
		if _, err := Probe(t.Context(), path, "qcow2", int64(len(file)), 16<<40); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", script, err, want)
		}
	}
}

// These files begin with too few fixed bytes for the table of signatures.
func TestIdentifyWithoutSignature(t *testing.T) {
	t.Parallel()
	_, data := made(t, "cp disk out")
	var deflated bytes.Buffer
	w := zlib.NewWriter(&deflated)
	if _, err := w.Write(data[:2*BeginSize]); errors.Join(err, w.Close()) != nil { // longer than what Identify sees
		t.Fatal(err)
	}
	cpio := "\xc7\x71" + string(make([]byte, 18)) + "\x05\x00\x80\x00\x00\x00" // what GNU cpio writes by default
	for begin, want := range map[string]string{
		deflated.String():             "compressed by pigz",
		"\x78\x9c":                    "a raw image",
		"\x5e\x2a\x4d\x18":            "compressed by zstd", // a skippable frame
		cpio + "disk\x00":             "a cpio archive",
		cpio + "\x01\x02\x03\x04\x05": "a raw image",
	} {
		if k := identify(append([]byte(begin), data...)); k.What != want {
			t.Errorf("%.8q: %+v, want %s", begin, k, want)
		}
	}
	if k := identify([]byte("\xfe\xff" + strings.Repeat("\x00N\x00o\x00 ", 200))); !strings.HasPrefix(k.What, "text") {
		t.Errorf("big-endian UTF-16: %+v", k)
	}
}

func FuzzBegin(f *testing.F) {
	f.Add(gpt(512, 100))
	f.Add([]byte("Welcome\n" + exportMagic + "s\x00" + exportTrailer))
	f.Add([]byte("\xff\xfe<\x00h"))
	for _, s := range signatures {
		f.Add(append(make([]byte, s.at), s.bytes...))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		if identify(file).What == "" {
			t.Error("it is nothing")
		}
		Claim(file)
		NeedsLargeSectors(file)
		IdentifyEnd(file[max(0, len(file)-Sector):], int64(len(file)))
	})
}

// The tables of such a disk take qemu-img a long time. This image's are damaged, so reading them would show.
func TestProbeReadsNoTableOfAHugeDisk(t *testing.T) {
	t.Parallel()
	disk.Tool(t, "qemu-img")
	path, file := made(t, "qemu-img create -q -f qcow2 out 17T")
	table := binary.BigEndian.Uint64(file[40:])
	binary.BigEndian.PutUint64(file[table:], 1<<63|1<<40)
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := Probe(t.Context(), path, "qcow2", int64(len(file)), 16<<40); err != nil || got.Size != 17<<40 {
		t.Errorf("got %+v and %v, want only the size", got, err)
	}
}
