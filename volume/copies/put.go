package copies

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// MaxObject is the largest size of an object, in bytes: that of a checkpoint.
const MaxObject = 192 << 20

const buffer = 256 << 10 // bytes, of which a request has one or two

// Errors of a PUT, and of what else changes an object; test with errors.Is.
var (
	// ErrDamaged: the bytes are not those of the object.
	ErrDamaged = errors.New("the bytes are not those of the object")
	// ErrConflict: the copy has the object with other bytes. Two writers used one name, which must never happen.
	ErrConflict = errors.New("the object exists with other bytes")
	// ErrBusy: the disk does as much as it can at a time. The request may be repeated soon.
	ErrBusy = errors.New("the disk is busy")
)

// put stores an object of size bytes durably, after it has checked them.
func (d *Disk) put(c *volumeCopy, name format.Name, size int64, body io.Reader, class reserve.Class) error {
	err := d.upload(c, name, size, class, func(u *objects.Upload) error {
		if name.Kind == format.KindStage && d.has(c, name) { // it may have newer pieces than the copy from which this one was read
			return errHasStage
		}
		u.Expect(size)
		if err := d.receive(u, name, size, body); err != nil {
			return err
		}
		return d.mayReplace(u, path.Join(c.dir(), name.String()), name, size)
	})
	if err == nil && !d.noDirect && name.Kind == format.KindMerged { // the check reads a compressed object back
		d.folder.DropCache(path.Join(c.dir(), name.String()))
	}
	return ignore(err, errHasStage)
}

var errHasStage = errors.New("the copy has the stage")

// upload stores an object of size bytes durably, if write succeeds.
func (d *Disk) upload(c *volumeCopy, name format.Name, size int64, class reserve.Class, write func(*objects.Upload) error) error {
	if err := errors.Join(d.isThere(), c.isThere(d)); err != nil {
		return err
	}
	release, err := d.reserve(name.Kind, size, class)
	if err != nil {
		return err
	}
	defer release()
	defer d.speed.request(size)()
	file := path.Join(c.dir(), name.String())
	done, err := d.begin(file)
	if err != nil {
		return err
	}
	defer done()
	u, err := d.folder.Upload(file)
	if errors.Is(err, objects.ErrNotExist) { // a folder was removed since it was used last
		u, err = d.folder.Upload(file)
	}
	if err != nil {
		return err
	}
	begun := false
	if err = write(u); err == nil {
		err = d.publish(c, name, func() error { begun = true; return u.Commit() })
	}
	if !begun {
		return errors.Join(err, u.Abort())
	}
	return err
}

// receive writes the body and checks it. A guest's data bypasses the page cache, unless the disk is told to use that:
// new pages would take a quarter of the agent's time, for data that the guest has just had in its own memory.
func (d *Disk) receive(u *objects.Upload, name format.Name, size int64, body io.Reader) error {
	write := u.Write
	if !d.noDirect && (name.Kind == format.KindSegment || name.Kind == format.KindMerged) {
		write = u.WriteUncached
	}
	buf := d.bodies.Get()
	defer d.bodies.Put(buf)
	digest := format.NewDigest(size)
	for done := int64(0); done < size; {
		piece := buf.Bytes[:min(size-done, buffer)]
		n, err := io.ReadFull(body, piece)
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if err == nil {
			digest.Add(piece)
			n, err = write(piece)
		}
		if done += int64(n); err != nil {
			return fmt.Errorf("after %d of %d bytes: %w", done, size, err)
		}
	}
	err := digest.Verify(u, name)
	if errors.Is(err, format.ErrCorrupt) || errors.Is(err, format.ErrVersion) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

// begin keeps others from changing an object until the returned function is called.
func (d *Disk) begin(file string) (done func(), err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, ok := d.writing[file]; ok {
		return nil, fmt.Errorf("%w: another request is changing %s", ErrBusy, file)
	}
	d.writing[file] = struct{}{}
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.writing, file)
	}, nil
}

// mayReplace returns an ErrConflict if the object exists with other bytes, and these are whole.
func (d *Disk) mayReplace(u io.ReaderAt, file string, name format.Name, size int64) error {
	old, err := d.root.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("compare with %s: %w", file, err)
	}
	defer old.Close()
	info, err := old.Stat()
	if err != nil {
		return fmt.Errorf("compare with %s: %w", file, err)
	}
	if info.Size() == size && same(u, old, size) || format.VerifyAt(old, info.Size(), name) != nil {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrConflict, name)
}

func same(a, b io.ReaderAt, size int64) bool {
	p, q := make([]byte, buffer), make([]byte, buffer)
	for off := int64(0); off < size; off += buffer {
		n := min(buffer, size-off)
		if _, err := a.ReadAt(p[:n], off); err != nil {
			return false
		}
		if _, err := b.ReadAt(q[:n], off); err != nil || !bytes.Equal(p[:n], q[:n]) {
			return false
		}
	}
	return true
}

// publish calls commit, which makes an object visible, unless its copy has gone.
func (d *Disk) publish(c *volumeCopy, name format.Name, commit func() error) error {
	c.visible.RLock()
	defer c.visible.RUnlock()
	if c.removing {
		return fmt.Errorf("%w: %s is being removed", ErrNoCopy, c.id)
	}
	file := path.Join(c.dir(), name.String())
	old, before := d.root.Stat(file)
	err := commit()
	d.folder.Forget(file) // it may be open with what it had before
	now, after := d.root.Stat(file)
	d.mu.Lock()
	defer d.mu.Unlock()
	if before == nil {
		c.count(d, -1, old.Size())
	}
	if after == nil { // also after an error, such as one of the folder's sync
		c.count(d, 1, now.Size())
		c.audit.changed(name, true)
	}
	if err == nil {
		c.isWhole(name.String())
	}
	return err
}

// count notes that an object has come or gone. The disk's lock is held.
func (c *volumeCopy) count(d *Disk, n int, size int64) {
	c.objects += uint64(n)
	c.bytes += uint64(int64(n) * size)
	d.used += uint64(int64(n) * size)
}

// delete removes an object, if it exists.
func (d *Disk) delete(c *volumeCopy, name format.Name) error {
	file := path.Join(c.dir(), name.String())
	done, err := d.begin(file)
	if err != nil {
		return err
	}
	defer done()
	if err := errors.Join(d.isThere(), c.isThere(d)); err != nil {
		return err
	}
	c.visible.RLock()
	defer c.visible.RUnlock()
	if c.removing {
		return fmt.Errorf("%w: %s is being removed", ErrNoCopy, c.id)
	}
	old, before := d.root.Stat(file)
	d.stages.Remove(file)
	if err := d.folder.Delete(context.Background(), file); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if before == nil {
		c.count(d, -1, old.Size())
	}
	c.isWhole(name.String())
	c.audit.changed(name, false)
	return nil
}
