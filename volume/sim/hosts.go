package sim

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
)

// host is an agent with a disk. Its fields are guarded by the cluster's lock.
type host struct {
	name     string // also its address
	near     bool   // gateways run here, and read its folder
	draining bool

	dir   string    // of the disk
	id    format.ID // of the disk
	disk  *copies.Disk
	serve http.Handler // nil while the agent is down
	since time.Time    // when it went down
}

// replace gives a host a new disk, and starts its agent. The cluster's lock is held.
func (c *cluster) replace(h *host) {
	c.stop(h)
	must(os.RemoveAll(h.dir))
	c.disks++
	h.dir = filepath.Join(c.dir, fmt.Sprint(c.disks))
	must(os.Mkdir(h.dir, 0o700))
	text, err := copies.Format(h.dir)
	must(err)
	h.id, _ = format.ParseID(text)
	c.start(h)
}

func (c *cluster) start(h *host) {
	if h.serve == nil {
		var err error
		h.disk, err = copies.Open(h.dir, copies.Options{Daemon: h.name})
		must(err)
		h.serve = copies.Handler(h.disk)
		c.note("%s is up", h.name)
	}
}

func (c *cluster) stop(h *host) {
	if h.serve != nil {
		h.serve, h.since = nil, time.Now()
		c.note("%s is down", h.name)
		must(h.disk.Close())
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// holder returns the host that has a disk, or nil if that was replaced.
func (c *cluster) holder(disk format.ID) *host {
	for _, h := range c.hosts {
		if h.id == disk {
			return h
		}
	}
	return nil
}

// folder returns where a copy is, or "" if its disk was replaced.
func (c *cluster) folder(r copyRecord) string {
	if h := c.holder(r.disk); h != nil {
		return copies.Folder(h.dir, r.id.String())
	}
	return ""
}

// listCopy returns what a copy has. It is not there if its disk was replaced, or does not have it.
func (c *cluster) listCopy(r copyRecord, volume format.ID) (names map[string]bool, isThere bool) {
	dir := c.folder(r)
	if dir == "" {
		return nil, false
	}
	if _, err := os.Stat(dir); err != nil {
		return nil, false
	}
	names = map[string]bool{}
	for _, kind := range "scmpdt" {
		in := volume.String() + "/" + string(kind) + "/"
		files, _ := os.ReadDir(filepath.Join(dir, in)) // there may be none yet
		for _, f := range files {
			if _, ok := format.ParseName(in + f.Name()); ok {
				names[in+f.Name()] = true
			}
		}
	}
	return names, true
}

// everywhere returns all copies of a volume that the disks have, also those that are on no record.
func (c *cluster) everywhere(volume format.ID) (all []copyRecord) {
	for _, h := range c.hosts {
		folders, _ := os.ReadDir(copies.Folder(h.dir, "")) // there may be none yet
		for _, f := range folders {
			r := copyRecord{disk: h.id}
			var ok bool
			if r.id, ok = format.ParseID(f.Name()); !ok {
				continue
			}
			if _, err := os.Stat(filepath.Join(c.folder(r), volume.String())); err == nil {
				all = append(all, r)
			}
		}
	}
	return all
}

func (c *cluster) read(r copyRecord, name string) string {
	b, _ := os.ReadFile(filepath.Join(c.folder(r), name)) // or it is not there
	return string(b)
}
