package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
	"github.com/gravenio/graven/volume/format"
)

// damageObjects changes a byte in one object of another volume, and cuts off the end of another object. The returned function
// checks that only the blocks in these places were lost, and that they are back when the objects are whole again. In between,
// the gateway looks for the end of the object for a minute.
func damageObjects(h *e2e.VolumeSite) (check func()) {
	h.T.Helper()
	const size = 20 << 20 / nbdload.Sector
	disk, store, socket := nbdload.NewModel(size), h.T.TempDir(), filepath.Join(h.Sockets, "damaged")
	h.Graven("volume", "create", "v2", "--size", fmt.Sprint(size*nbdload.Sector), "--capacity", "64MiB", "--store", store)
	serve := func() *e2e.Process {
		p := e2e.Start(h.T, nil, "volume", "serve", "v2", "--api", h.API, "--socket", socket)
		p.Await(h.T, "is ready at")
		return p
	}
	gateway := serve()
	h.OK(disk.Fill(socket, disk.Whole()))
	gateway.Send(h.T, syscall.SIGTERM)
	gateway.Exit(h.T)
	serve() // before the damage: an open reads the ends of all objects
	paths, err := filepath.Glob(filepath.Join(store, "*", "s", "*"))
	h.OK(err)
	if len(paths) < 2 {
		h.T.Fatalf("the volume has the objects %q, want two at least", paths)
	}
	flipped, repairFlipped := damageObject(h, store, paths[0], false)
	cut, repairCut := damageObject(h, store, paths[1], true)
	done := make(chan error, 1)
	go func() { done <- compareDamaged(disk, socket, append(flipped, cut...)) }()
	return func() {
		h.T.Helper()
		h.OK(<-done)
		repairFlipped()
		repairCut()
		h.OK(disk.Compare(socket, disk.Whole(), h.Random))
	}
}

// damageObject changes a byte of an object, or cuts off its end there. It returns which blocks of the disk are lost.
func damageObject(h *e2e.VolumeSite, store, path string, cut bool) (lost []uint64, repair func()) {
	h.T.Helper()
	whole, err := os.ReadFile(path)
	h.OK(err)
	name, _ := format.ParseName(strings.TrimPrefix(path, store+"/"))
	trailer, extents, err := format.DecodeTail(whole, name)
	h.OK(err)
	first := trailer.Blocks - 1 - uint32(h.Random.IntN(50)) // few are lost, as the gateway looks for each of them
	at := format.BlockOffset(trailer.Version, trailer.Kind, int(trailer.Blocks), int(first)) + h.Random.Int64N(format.BlockSize)
	damaged, end := slices.Clone(whole), first+1
	damaged[at] ^= 1
	if cut {
		damaged, end = whole[:at], trailer.Blocks
	}
	for _, e := range extents {
		for i := range e.Blocks {
			if e.Index+i >= first && e.Index+i < end {
				lost = append(lost, e.Place+uint64(i))
			}
		}
	}
	h.OK(os.WriteFile(path, damaged, 0o600))
	return lost, func() { h.OK(os.WriteFile(path, whole, 0o600)) }
}

// compareDamaged reads each block of a disk. Those that are lost have to give EIO, and no others.
func compareDamaged(m *nbdload.Model, socket string, lost []uint64) error {
	c, err := nbdload.Dial(socket)
	if err != nil {
		return err
	}
	defer c.Close()
	requests := make([]*nbdload.Request, len(m.Wrote)/nbdload.BlockSectors)
	for i := range requests {
		requests[i] = m.Request(nbdload.Read, nbdload.Sectors{First: uint64(i) * nbdload.BlockSectors, End: uint64(i+1) * nbdload.BlockSectors})
	}
	if err := c.Exchange(requests...); err != nil {
		return err
	}
	for i, r := range requests {
		if !slices.Contains(lost, uint64(i)) {
			err = m.Done(r)
		} else if !r.Answered || r.Code != nbdload.EIO {
			err = fmt.Errorf("block %d is lost, and a read is answered (%v) with %d", i, r.Answered, r.Code)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
