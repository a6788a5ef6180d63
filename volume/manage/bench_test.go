package manage_test

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/manage"
)

// nbdDisk is the least NBD client: one request at a time, with simple replies.
type nbdDisk struct {
	conn net.Conn
	in   *bufio.Reader
	out  []byte
}

func dialNBD(b testing.TB, socket, export string) *nbdDisk {
	conn := get(net.Dial("unix", socket))(b)
	b.Cleanup(func() { _ = conn.Close() })
	d := &nbdDisk{conn: conn, in: bufio.NewReaderSize(conn, 2*manage.BlockSize)}
	const fixedNewStyleNoZeroes, exportName, greeting, sizeAndFlags = 3, 1, 18, 10
	hello := append(binary.BigEndian.AppendUint32(nil, fixedNewStyleNoZeroes), "IHAVEOPT"...)
	hello = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(hello, exportName), uint32(len(export)))
	get(conn.Write(append(hello, export...)))(b)
	get(d.in.Discard(greeting + sizeAndFlags))(b)
	return d
}

func (d *nbdDisk) request(command uint32, off int64, write, read []byte) (int, error) {
	const magic = 0x25609513
	n, be := len(write)+len(read), binary.BigEndian
	d.out = be.AppendUint64(be.AppendUint32(be.AppendUint32(d.out[:0], magic), command), 0)
	d.out = append(be.AppendUint32(be.AppendUint64(d.out, uint64(off)), uint32(n)), write...)
	if _, err := d.conn.Write(d.out); err != nil {
		return 0, err
	}
	reply := d.out[:16]
	if _, err := io.ReadFull(d.in, reply); err != nil || be.Uint32(reply[4:]) != 0 {
		return 0, errors.Join(fmt.Errorf("the reply is %x", reply), err)
	}
	_, err := io.ReadFull(d.in, read)
	return n, err
}

func (d *nbdDisk) ReadAt(p []byte, off int64) (int, error)  { return d.request(0, off, nil, p) }
func (d *nbdDisk) WriteAt(p []byte, off int64) (int, error) { return d.request(1, off, p, nil) }

// Random requests of 4 KiB through the Go API, and through the NBD socket of the same gateway.
func BenchmarkRequests(b *testing.B) {
	const size = 32 << 20
	type device interface {
		io.ReaderAt
		io.WriterAt
	}
	d, o := newDisk(b, manage.CreateOptions{Size: size}), socketIn(b)
	v := d.open(o)
	get(v.WriteAt(filled(1, size), 0))(b)
	for _, op := range []string{"read", "write"} {
		for _, depth := range []int{1, 16} {
			for _, by := range []string{"api", "nbd"} {
				b.Run(fmt.Sprintf("op=%s/depth=%d/by=%s", op, depth, by), func(b *testing.B) {
					var clients errgroup.Group
					for i := range depth {
						var disk device = v
						if by == "nbd" {
							disk = dialNBD(b, o.Socket, d.name)
						}
						request, random, p := disk.ReadAt, rand.New(rand.NewPCG(uint64(i), 0)), filled(2, manage.BlockSize)
						if op == "write" {
							request = disk.WriteAt
						}
						clients.Go(func() (err error) {
							for n := i; n < b.N && err == nil; n += depth {
								_, err = request(p, random.Int64N(size/manage.BlockSize)*manage.BlockSize)
							}
							return err
						})
					}
					must(b, clients.Wait())
				})
			}
		}
	}
}
