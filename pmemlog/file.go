package pmemlog

import (
	"errors"
	"fmt"

	"github.com/gravenio/graven/pmemlog/media"
)

// CreateFilePool creates a pool in a new file of opts.Size bytes. The file is sparse until
// replicas are created in it. It gets its name only when the pool in it is complete, so a
// crash leaves no incomplete pool. If the name is in use, CreateFilePool returns ErrExists.
//
// If path is a block device, or a link to one, the pool is created on the device, in its
// first opts.Size bytes; 0 means all of it. ErrExists means that the device holds a pool.
// ErrForeign means that its first or last 128 KiB are not zero, or that blkid finds
// something on it; opts.Overwrite allows to overwrite that. A crash leaves either no pool
// or a complete one.
func CreateFilePool(path string, opts FormatOptions) (*Pool, error) {
	if media.IsBlockDevice(path) {
		return createOnDevice(path, opts)
	}
	m, err := media.CreateFile(path, opts.Size)
	if err != nil {
		return nil, err
	}
	p, err := Format(m.File, opts)
	if err != nil {
		return nil, errors.Join(err, m.Discard(m))
	}
	if err := m.Publish(); err != nil {
		return nil, errors.Join(err, m.Discard(p))
	}
	return p, nil
}

// OpenFilePool opens the pool in a file. It returns fs.ErrNotExist if there is no such
// file.
func OpenFilePool(path string) (*Pool, error) {
	m, err := OpenFile(path)
	if err != nil {
		return nil, err
	}
	p, err := Open(m)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), m.Close())
	}
	return p, nil
}

// ExtendFile extends the file of a pool, of any kind, that no process uses, so that [Pool.Grow] finds room in it. A file that
// holds no whole pool stays as it is: a pool that was truncated must be refused, not padded with zeroes.
func ExtendFile(path string, size int64) error {
	m, err := OpenFile(path)
	if err != nil {
		return err
	}
	s, _, err := readSuperblock(m, &scratch{})
	if err == nil {
		err = s.validate(s.kind, m.Size())
	}
	if err == nil {
		err = m.Extend(size) // rule: the medium grows before the pool
	}
	return errors.Join(err, m.Close())
}

// Grow makes the pool as large as size, unless it is larger. The medium must have that size. A crash leaves the old or the new
// size.
func (p *Pool) Grow(size int64) error {
	return p.updateSuper(func(s *superblock) error {
		if most := p.dev.medium.Size(); size > most {
			return fmt.Errorf("%w: size is %d bytes, the medium has %d", ErrRange, size, most)
		}
		s.size = max(s.size, uint64(max(size, 0)))
		if s.limit > 0 {
			s.limit = max(s.limit, uint64(max(size, 0)))
		}
		return nil
	})
}
