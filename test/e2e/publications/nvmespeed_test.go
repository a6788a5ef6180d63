package publications

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nvmehost"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

const speedSpan = 64 << 20

// A starter sends a request, and returns the function that waits for an answer.
type starter func(write bool, off uint64, data []byte) (wait func() error)

func byNVMe(c *nvmehost.Controller) starter {
	return func(write bool, off uint64, data []byte) func() error {
		opcode := map[bool]byte{true: nvmewire.OpWrite, false: nvmewire.OpRead}[write]
		return c.IO.Start(nvmehost.Blocks(opcode, off/512, len(data)/512), data).Wait
	}
}

// byNBD sends each request with one system call, and has a goroutine for the replies, as the NVMe host does. Its
// requests must be alike while any is open.
func byNBD(conn net.Conn) starter {
	be, open, answered := binary.BigEndian, make(chan []byte, 128), make(chan error, 128)
	go func() {
		in, head := bufio.NewReaderSize(conn, 64<<10), make([]byte, nbdwire.ReplySize)
		for {
			if _, err := io.ReadFull(in, head); err != nil || be.Uint32(head[4:]) != 0 {
				answered <- fmt.Errorf("the reply %x: %w", head, err)
				return
			}
			_, err := io.ReadFull(in, <-open)
			answered <- err
		}
	}()
	return func(write bool, off uint64, data []byte) func() error {
		command, sent, room := uint32(nbdwire.CmdRead), []byte(nil), data
		if write {
			command, sent, room = nbdwire.CmdWrite, data, nil
		}
		head := be.AppendUint32(be.AppendUint32(nil, nbdwire.MagicRequest), command)
		head = be.AppendUint32(be.AppendUint64(be.AppendUint64(head, 0), off), uint32(len(data)))
		open <- room
		_, _ = (&net.Buffers{head, sent}).WriteTo(conn) // the reader gets the error
		return func() error { return <-answered }
	}
}

// rate returns the requests a second.
func rate(t *testing.T, start starter, write bool, size, depth int) float64 {
	waits, data := make([]func() error, depth), e2e.RandomBytes(1, size*depth)
	begun, n := time.Now(), 0
	for ended := 0; ended < depth; n++ {
		i := n % depth
		if waits[i] != nil {
			if err := waits[i](); err != nil {
				t.Fatal(err)
			}
		}
		if ended > 0 || time.Since(begun) > 2*time.Second {
			ended++
			continue
		}
		waits[i] = start(write, uint64(rand.N(speedSpan/size)*size), data[i*size:][:size])
	}
	return float64(n-depth) / time.Since(begun).Seconds()
}

// The clients take turns on one volume, both through d4, which runs no gateway.
func TestSpeedOfNVMe(t *testing.T) {
	skipUnlessPublishBench(t)
	h := withNVMe(e2e.NewPublishedSite(t, e2e.LongLease))
	overNBD := func(f func(starter)) {
		conn, err := net.Dial("tcp", h.Proxy(3))
		h.OK(err)
		link, err := nbd.NewLink(t.Context(), conn, "v1")
		h.OK(err)
		f(byNBD(conn))
		h.OK(link.Close())
		h.Graven("volume", "release", "v1", "--hostname", "127.0.0.1")
		e2e.Run(t, nil, "volume", "admit", "v1", "127.0.0.1", "--api", h.API) // it fails if the client is not listed
	}
	overNVMe := func(f func(starter)) {
		d := h.mapped()
		h.writeOn(d, 2)
		f(byNVMe(d.Path(2)))
		d.Close()
		h.Graven("volume", "unmap", "v1", "h7")
	}
	h.Graven("volume", "publish", "v1")
	overNBD(func(start starter) {
		for off := uint64(0); off < speedSpan; off += 1 << 20 {
			h.OK(start(true, off, e2e.RandomBytes(off, 1<<20))())
		}
	})
	for _, write := range []bool{false, true} {
		for _, load := range [][2]int{{4 << 10, 1}, {4 << 10, 32}, {1 << 20, 4}} {
			var plain, mapped, ratios []float64
			for i := range 5 {
				overNBD(func(s starter) { plain = append(plain, rate(t, s, write, load[0], load[1])) })
				overNVMe(func(s starter) { mapped = append(mapped, rate(t, s, write, load[0], load[1])) })
				ratios = append(ratios, mapped[i]/plain[i])
			}
			median := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
			t.Logf("write %v, %d KiB, depth %d: NBD %.0f/s, NVMe %.0f/s, ratio %.2f (%.2f to %.2f)", write, load[0]>>10,
				load[1], median(plain), median(mapped), median(ratios), slices.Min(ratios), slices.Max(ratios))
		}
	}
}
