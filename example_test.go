package graven_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/gravenio/graven"
)

func Example() {
	ctx := context.Background()
	l, err := graven.Open(ctx, graven.Config{}, "l1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer l.Close()
	lsn, err := l.Append(ctx, []byte("hello")) // returns when two of three hosts have it
	if err != nil {
		fmt.Println(err)
		return
	}
	_, err = l.Read(lsn, func(_ uint64, payload []byte) error {
		fmt.Printf("%s\n", payload)
		return nil
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	// Output: hello
}

// Many appends can be under way at a time. They are committed in their order.
func ExampleLog_Submit() {
	ctx := context.Background()
	l, err := graven.Open(ctx, graven.Config{}, "l1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer l.Close()
	var last *graven.Ticket
	for i := range 100 {
		if last, err = l.Submit(ctx, fmt.Appendf(nil, "record %d", i)); err != nil {
			fmt.Println(err)
			return
		}
	}
	fmt.Println(last.Wait(ctx)) // then all before it are committed, too
	// Output: <nil>
}

// A log is a ring: trim what is no longer needed, or it gets full.
func ExampleLog_Trim() {
	ctx := context.Background()
	l, err := graven.Open(ctx, graven.Config{}, "l1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer l.Close()
	record := make([]byte, 100_000)
	for range 20 {
		_, err := l.Append(ctx, record)
		if errors.Is(err, graven.ErrFull) {
			if err := l.Trim(l.Committed()); err != nil {
				fmt.Println(err)
				return
			}
			_, err = l.Append(ctx, record)
		}
		if err != nil {
			fmt.Println(err)
			return
		}
	}
	fmt.Println("20 records in a log that has room for 10")
	// Output: 20 records in a log that has room for 10
}

// A volume is a disk. Each write is durable when it returns.
func ExampleCluster_OpenVolume() {
	ctx := context.Background()
	c, err := graven.Connect(graven.Config{})
	check(err)
	defer c.Close()
	check(c.CreateVolume(ctx, "scratch", 10<<30))
	v, err := c.OpenVolume(ctx, "scratch")
	check(err)

	_, err = v.WriteAt(bytes.Repeat([]byte("data"), 1024), 1<<30)
	check(err)
	sector := make([]byte, 512)
	_, err = v.ReadAt(sector, 1<<30)
	check(err)
	fmt.Printf("%s on a disk of %d GiB\n", sector[:4], v.Size()>>30)

	check(v.Close())
	check(c.DeleteVolume(ctx, "scratch"))
	// Output: data on a disk of 10 GiB
}

// An incremental backup reads only the extents that have changed between two snapshots.
func ExampleCluster_OpenSnapshot() {
	ctx := context.Background()
	c, err := graven.Connect(graven.Config{})
	check(err)
	defer c.Close()
	check(c.CreateVolume(ctx, "ledger", 1<<30))
	v, err := c.OpenVolume(ctx, "ledger")
	check(err)
	check(c.CreateSnapshot(ctx, "ledger", "monday"))
	_, err = v.WriteAt(bytes.Repeat([]byte("news"), 2048), 1<<20)
	check(err)
	check(c.CreateSnapshot(ctx, "ledger", "tuesday"))
	check(v.Close())

	s, err := c.OpenSnapshot(ctx, "ledger", "tuesday")
	check(err)
	defer s.Close()
	for extent, err := range s.Changes(ctx, "monday") {
		check(err)
		data := make([]byte, extent.Length)
		_, err = s.ReadAt(data, extent.Offset)
		check(err)
		fmt.Printf("%d bytes at %d: %s...\n", extent.Length, extent.Offset, data[:4])
	}
	// Output: 8192 bytes at 1048576: news...
}

// A clone begins as a snapshot. NBD clients, such as QEMU, use it through a socket.
func ExampleCluster_ServeVolume() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	c, err := graven.Connect(graven.Config{})
	check(err)
	defer c.Close()
	check(c.CreateVolume(ctx, "template", 1<<30))
	check(c.CreateSnapshot(ctx, "template", "base"))
	check(c.CloneVolume(ctx, "guest", "template", "base"))
	check(c.ResizeVolume(ctx, "guest", 20<<30))
	check(c.DeleteSnapshot(ctx, "template", "base"))

	dir, err := os.MkdirTemp("", "example-")
	check(err)
	defer func() { check(os.RemoveAll(dir)) }()
	check(c.ServeVolume(ctx, "guest", dir+"/nbd", func(uri string) {
		fmt.Println(strings.Replace(uri, dir, "DIR", 1))
		stop() // a program would start its guest here
	}))
	// Output: nbd+unix:///guest?socket=DIR/nbd
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
