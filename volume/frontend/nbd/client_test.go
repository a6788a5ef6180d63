package nbd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/test/disk"
)

func connect(t *testing.T, path, export, older string) (*Client, error) {
	t.Helper()
	conn, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	c, err := Connect(t.Context(), conn, export, older)
	if err == nil {
		t.Cleanup(c.Close)
	}
	return c, err
}

// states returns how long the parts of a range are, with a mark on those for which is is true.
func states(t *testing.T, ask func(f func(n uint64, is bool) bool) error) (text string) {
	t.Helper()
	if err := ask(func(n uint64, is bool) bool {
		text += fmt.Sprint(n, map[bool]string{true: "! ", false: " "}[is])
		return true
	}); err != nil {
		t.Error(err)
	}
	return text
}

func TestClientOfSnapshot(t *testing.T) {
	t.Parallel()
	all := week()
	path := servedWith(t, &mappedMemory{memory{b: make([]byte, 4096)}}, all)
	c, err := connect(t, path, "v1@monday", "sunday")
	if err != nil {
		t.Fatal(err)
	}
	p := make([]byte, 8192)
	if err := c.Read(t.Context(), p, 0); err != nil || !bytes.Equal(p, bytes.Repeat([]byte("m"), 8192)) || c.Size() != 8192 {
		t.Errorf("read %.10q of %d bytes, %v", p, c.Size(), err)
	}
	if got := states(t, func(f func(uint64, bool) bool) error { return c.Allocation(t.Context(), 0, 3072, f) }); got != "1024 1024! 1024 " {
		t.Errorf("allocation: %s", got)
	}
	if got := states(t, func(f func(uint64, bool) bool) error { return c.Changes(t.Context(), "sunday", 1024, 4096, f) }); got != "1024! 2048 1024! " {
		t.Errorf("changes: %s", got)
	}
	if err := c.Read(t.Context(), p, 1); err == nil || !strings.Contains(err.Error(), "error 22") {
		t.Errorf("beyond the end: %v", err)
	}
	if err := c.Read(t.Context(), p, 0); err != nil {
		t.Errorf("after an error: %v", err)
	}
	if _, err := connect(t, path, "v1@friday", ""); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "v1@tuesday") {
		t.Errorf("an export that does not exist: %v", err)
	}
	if _, err := connect(t, path, "v1@monday", "tuesday"); err == nil {
		t.Error("compared with a newer snapshot")
	}
}

// A request whose context ends leaves its buffer alone, and ends the connection.
func TestClientIsInterrupted(t *testing.T) {
	t.Parallel()
	all, began := week(), make(chan bool, 1)
	all.hold = func(ctx context.Context) { began <- true; <-ctx.Done() }
	c, err := connect(t, servedWith(t, &memory{b: make([]byte, 4096)}, all), "v1@monday", "")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	go func() { <-began; cancel() }()
	for range 2 {
		if err := c.Read(ctx, make([]byte, 4096), 0); !errors.Is(err, context.Canceled) {
			t.Errorf("interrupted: %v", err)
		}
	}
	conn, other := net.Pipe()
	go func() { _ = other.Close() }()
	if _, err := Connect(t.Context(), conn, "v1", ""); !errors.Is(err, ErrNoServer) {
		t.Errorf("no greeting: %v", err)
	}
}

// QEMU's server is read by many requests at a time.
func TestClientOfQEMU(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	image, socket := filepath.Join(dir, "image"), filepath.Join(dir, "socket")
	want := make([]byte, 8<<20)
	_, _ = rand.NewChaCha8([32]byte{7}).Read(want[2<<20 : 4<<20])
	f, err := os.Create(image)
	if err == nil {
		_, err = f.WriteAt(want[2<<20:4<<20], 2<<20)
	}
	if err := errors.Join(err, f.Truncate(int64(len(want))), f.Close()); err != nil {
		t.Fatal(err)
	}
	server := exec.Command(disk.Tool(t, "qemu-nbd"), "--read-only", "--format=raw", "--export-name=a", "--socket="+socket, "--fork", "--pid-file="+socket+".pid", image)
	if out, err := server.CombinedOutput(); err != nil { // it ends with its last client
		t.Fatalf("%v: %s", err, out)
	}
	c, err := connect(t, socket, "a", "")
	if err != nil {
		t.Fatal(err)
	}
	if got := states(t, func(f func(uint64, bool) bool) error { return c.Allocation(t.Context(), 0, c.Size(), f) }); got != "2097152! 2097152 4194304! " {
		t.Errorf("allocation: %s", got)
	}
	got := make([]byte, len(want))
	var g errgroup.Group
	for off := 0; off < len(want); off += 64 << 10 {
		g.Go(func() error { return c.Read(t.Context(), got[off:][:64<<10], uint64(off)) })
	}
	if err := g.Wait(); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the content is another, %v", err)
	}
}

// A server that sends anything does no harm.
func FuzzClient(f *testing.F) {
	hello := "NBDMAGICIHAVEOPT\x00\x03"
	reply := func(option, kind uint32, data string) string {
		return string(nbdwire.AppendReply(nil, option, kind, []byte(data)))
	}
	chosen := hello + reply(nbdwire.OptStructured, nbdwire.RepAck, "") +
		reply(nbdwire.OptSetMeta, nbdwire.RepMetaContext, "\x00\x00\x00\x01"+contextName) +
		reply(nbdwire.OptSetMeta, nbdwire.RepAck, "") +
		reply(nbdwire.OptGo, nbdwire.RepInfo, "\x00\x00\x00\x00\x00\x00\x00\x00\x20\x00\x00\x00") +
		reply(nbdwire.OptGo, nbdwire.RepAck, "")
	answer := func(kind uint16, data string) string {
		b := make([]byte, nbdwire.ChunkSize)
		putChunk(b, nbdwire.ChunkDone, kind, 1, len(data))
		return string(b) + data
	}
	f.Add([]byte(hello + reply(nbdwire.OptStructured, nbdwire.RepErrUnsup, "no")))
	f.Add([]byte(chosen + answer(nbdwire.ChunkData, "\x00\x00\x00\x00\x00\x00\x00\x00abcd")))
	f.Add([]byte(chosen + answer(nbdwire.ChunkHole, "\x00\x00\x00\x00\x00\x00\x00\x00\xff\x00\x00\x00")))
	f.Add([]byte(chosen + answer(nbdwire.ChunkStatus, "\x00\x00\x00\x01\x00\x00\x10\x00\x00\x00\x00\x03")))
	f.Add([]byte(chosen + answer(nbdwire.ChunkError, "\x00\x00\x00\x05\xff\xffbroken")))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := Connect(t.Context(), &scriptedServer{in: bytes.NewReader(b)}, "", "")
		if err != nil {
			return
		}
		defer c.Close()
		_ = c.Read(t.Context(), make([]byte, 4096), 0)
		_ = c.Allocation(t.Context(), 0, 4096, func(uint64, bool) bool { return true })
	})
}

type scriptedServer struct {
	net.Conn
	in io.Reader
}

func (s *scriptedServer) Read(p []byte) (int, error) { return s.in.Read(p) }
func (*scriptedServer) Write(p []byte) (int, error)  { return len(p), nil }
func (*scriptedServer) Close() error                 { return nil }
