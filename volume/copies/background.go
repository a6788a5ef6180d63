package copies

import (
	"cmp"
	"fmt"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/volume/internal/reserve"
)

// headerClass has the [reserve.Class] of a request that stores an object.
const headerClass = "Graven-Class"

// class returns the class of a request that stores an object.
func (x *exchange) class() reserve.Class { return reserve.Class(x.r.Header.Get(headerClass)) }

// forGuests returns how many bytes background work must leave free, if the disk has so many used and free bytes.
func (d *Disk) forGuests(used, free uint64) uint64 {
	percent := 0
	if d.maxFill != nil {
		percent = d.maxFill()
	}
	return uint64(headroom.ForGuests(int64(used+free), cmp.Or(percent, headroom.DefaultMaxFill)))
}

// admitBackground returns an error unless n bytes fit below the fill limit. The lock is held.
func (d *Disk) admitBackground(fs space, n uint64) error {
	used, free := d.fill(fs)
	switch kept := d.forGuests(used, free); {
	case free < kept+n:
		return fmt.Errorf("%s is %d%% full: %w", d.dir, 100*used/max(1, used+free), reserve.ErrForGuests)
	case free < kept+n+d.reserved: // the file system may have counted a part of them already
		return fmt.Errorf("%w: the objects that it is storing may reach the fill limit", ErrBusy)
	}
	return nil
}
