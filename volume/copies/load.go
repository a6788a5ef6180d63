package copies

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// loadCopies finds out which copies the disk has, and what they take. It removes what crashes have left.
func (d *Disk) loadCopies() error {
	folders, err := fs.ReadDir(d.root.FS(), copiesDir)
	if err = ignore(err, fs.ErrNotExist); err != nil {
		return fmt.Errorf("read the disk %s: %w; see whether the kernel reports errors of the disk", d.dir, err)
	}
	if err := objects.RemoveUnfinished(context.Background(), d.folder, copiesDir+"/", func(string) bool { return true }); err != nil {
		return fmt.Errorf("clean up the disk %s: %w; %s", d.dir, err, remedy(err))
	}
	for _, f := range folders {
		if strings.HasSuffix(f.Name(), beingMade) { // its creation was cut off
			if err := d.root.RemoveAll(path.Join(copiesDir, f.Name())); err != nil {
				return fmt.Errorf("clean up the disk %s: %w; %s", d.dir, err, remedy(err))
			}
			continue
		}
		id, removing := strings.CutPrefix(f.Name(), removedStart)
		if _, ok := format.ParseID(id); !ok {
			continue // it is not ours
		}
		c, err := d.loadCopy(id, removing)
		if err != nil {
			return err
		}
		d.copies[id] = c
		d.used += c.bytes
	}
	return nil
}

// loadCopy reads one copy. A damaged record is its error, for the other copies can still be used.
func (d *Disk) loadCopy(id string, removing bool) (*volumeCopy, error) {
	c := &volumeCopy{id: id, removing: removing}
	if removing {
		return c, nil // its objects count no more: they are about to go
	}
	var r record
	c.err = load(d.root, path.Join(c.dir(), recordName), &r)
	if errors.Is(c.err, errChecksum) { // all that it had can be found out again
		if r = (record{Volume: d.volumeIn(c)}); r.Volume != "" {
			c.err, c.changed = nil, true
		}
	}
	volume, ok := format.ParseID(r.Volume)
	if c.err == nil && !ok {
		c.err = fmt.Errorf("%w: it has %.40q in place of the volume's ID", errSealed, r.Volume)
	}
	if c.err != nil {
		c.err = fmt.Errorf("copy %s can't be used: %w; the volume's gateway fills another", id, c.err)
		c.volume, _ = format.ParseID(d.volumeIn(c))
		return c, nil
	}
	c.volume, c.grants, c.scrub, c.damaged = volume, r.Grants, r.Scrub, map[string]struct{}{}
	c.owners, c.cluster = r.Owners, r.Cluster
	c.described = descriptionSum(readDescription(d.root, c.dir()).Text)
	err := d.eachObject(c, "", "", func(name string, size func() (int64, error)) error {
		n, err := size()
		if err != nil {
			return ignore(err, fs.ErrNotExist)
		}
		c.bytes += uint64(n)
		c.objects++
		if _, damaged := slices.BinarySearch(r.Damaged, name); damaged {
			c.damaged[name] = struct{}{}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read copy %s on the disk %s: %w", id, d.dir, err)
	}
	return c, nil
}

// volumeIn returns the ID of the volume whose objects a copy has, or "".
func (d *Disk) volumeIn(c *volumeCopy) string {
	folders, _ := fs.ReadDir(d.root.FS(), c.dir()) // then it is not known
	for _, f := range folders {
		if _, ok := format.ParseID(f.Name()); ok && f.IsDir() {
			return f.Name()
		}
	}
	return ""
}

// errStop ends a visit of objects without an error.
var errStop = errors.New("stop")

// eachObject calls visit with each object of the copy whose name has the prefix and is above after, in the order of names. size asks the file system.
func (d *Disk) eachObject(c *volumeCopy, prefix, after string, visit func(name string, size func() (int64, error)) error) error {
	for _, kind := range kinds {
		dir := c.volume.String() + "/" + string(kind) + "/"
		if !strings.HasPrefix(dir, prefix) && !strings.HasPrefix(prefix, dir) || after > dir && !strings.HasPrefix(after, dir) {
			continue
		}
		err := d.eachFile(path.Join(c.dir(), dir), func(file string, size func() (int64, error)) error {
			name := dir + file
			if name <= after || !strings.HasPrefix(name, prefix) {
				return nil
			}
			if _, ok := format.ParseName(name); !ok {
				return nil
			}
			return visit(name, size)
		})
		if err != nil {
			return ignore(err, errStop)
		}
	}
	return nil
}

// eachFile calls visit with the name of each file in a folder, in their order.
func (d *Disk) eachFile(dir string, visit func(name string, size func() (int64, error)) error) error {
	f, err := d.root.Open(dir)
	if err != nil {
		return ignore(err, fs.ErrNotExist)
	}
	defer f.Close()
	names, err := f.Readdirnames(-1)
	if err != nil {
		return err
	}
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	slices.Sort(names)
	for _, name := range names {
		err := visit(name, func() (int64, error) {
			var st unix.Stat_t
			var serr error
			err := conn.Control(func(fd uintptr) { serr = unix.Fstatat(int(fd), name, &st, unix.AT_SYMLINK_NOFOLLOW) })
			return st.Size, errors.Join(err, serr)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
