package copies

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

const (
	// maxRecent is how many of a copy's newest segments are remembered: those of some minutes, for which a gateway's report may be too old.
	maxRecent = 1024
	// auditAttempts is how often an audit begins anew, because a gateway has deleted objects meanwhile.
	auditAttempts = 3
	// notAsked is the round of a new copy: there is nothing to audit yet.
	notAsked = 1
	// missesAfter is how long after an audit a missed object makes the next one due. Readers repeat their requests, and the result has to be reported first.
	missesAfter = 10 * time.Second
)

// Audit says against what a complete copy is measured. The control plane has it from the volume's gateway.
type Audit struct {
	Copy string
	// Round is what [Copy.Audited] says afterwards; above 1.
	Round int64
	// Checkpoint and Segment are the last part of the names of the volume's newest checkpoint and segment; "" if there is none, or if it is not known.
	Checkpoint, Segment string
	// Clones are those of a deleted volume, which keeps only what they need; none for another volume.
	Clones []string
	// Prune says that the deleted volume has no other clones.
	Prune bool
	// Spread says that the volume has several parts; see [Options.Peers].
	Spread bool
}

// audit is what is known about the completeness of a copy. It is not stored: a disk that is opened has to be audited anew.
type audit struct {
	round   int64         // of the last audit; 0 if one is due
	doubts  uint64        // how often the copy may have lost something, or has got it back
	missing []string      // names of objects, in order
	recent  []format.Name // segments that were stored and not deleted, the oldest first
	ended   time.Time     // the last audit
	missed  bool          // a client has missed an object since the last audit began
	changes uint64        // objects that were stored or deleted
	deletes uint64
}

// doubt makes an audit due.
func (a *audit) doubt() { a.round, a.doubts = 0, a.doubts+1 }

// sum returns a checksum of the names of the missing objects; 0 if there is none.
func (a *audit) sum() uint32 { return crc32.ChecksumIEEE([]byte(strings.Join(a.missing, " "))) }

// heed makes an audit due for objects that clients have missed, if it is time.
func (a *audit) heed() {
	if a.missed && time.Since(a.ended) >= missesAfter {
		a.missed = false
		a.doubt()
	}
}

// changed notes that an object was stored or deleted.
func (a *audit) changed(n format.Name, stored bool) {
	a.changes++
	a.recent = slices.DeleteFunc(a.recent, func(o format.Name) bool { return o == n })
	switch {
	case !stored:
		a.deletes++
	case n.Kind == format.KindSegment:
		a.recent = append(a.recent[max(0, len(a.recent)+1-maxRecent):], n)
	}
	if i, was := slices.BinarySearch(a.missing, n.String()); was {
		a.missing = slices.Delete(a.missing, i, i+1)
		a.doubt() // it may lead to others
	}
}

// missed notes that a client has asked for an object that the copy lacks. Only an audit can say whether it is needed.
func (d *Disk) missed(c *volumeCopy, name format.Name) {
	if !d.isMissing(c, name) {
		d.mu.Lock()
		defer d.mu.Unlock()
		c.audit.missed = true
	}
}

// Audit finds out which objects a copy lacks that its volume needs, and which are too short. [Disk.Copies] names them until they are put again. Audit reads
// the checkpoint and the ends of newer segments, and no other content. After an error it can be repeated. With [Audit.Prune], it removes from a whole copy
// what no clone needs: the deletion may have been cut off, or not have reached this disk.
func (d *Disk) Audit(ctx context.Context, a Audit) (err error) {
	c, err := d.find(a.Copy)
	if err != nil {
		return err
	}
	for range auditAttempts {
		if err = d.auditOnce(ctx, c, &a); !errors.Is(err, ErrBusy) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("audit copy %s on the disk %s: %w", c.id, d.dir, err)
	}
	return nil
}

func (d *Disk) auditOnce(ctx context.Context, c *volumeCopy, a *Audit) error {
	d.mu.Lock()
	c.audit.missed, c.audit.ended = false, time.Now() // and again when it has ended
	before := c.audit
	before.recent = slices.Clone(before.recent)
	d.mu.Unlock()
	listed, err := d.listed(c)
	if err != nil {
		return err
	}
	found, err := d.needed(ctx, c, a, listed)
	if err != nil {
		return err
	}
	for _, n := range before.recent {
		if _, ok := found.Sizes[n]; !ok && a.isBefore(n) {
			found.Sizes[n] = 0
		}
	}
	var missing []string
	damaged := slices.Clone(found.Unusable)
	for n, least := range found.Sizes {
		if size, ok := listed[n]; !ok && d.isStillMissing(c, n) {
			missing = append(missing, n.String())
		} else if ok && size < least {
			damaged = append(damaged, n)
		}
	}
	slices.Sort(missing)
	if err := d.audited(c, a, &before, listed, missing[:min(len(missing), shownDamaged)]); err != nil {
		return err
	}
	for _, n := range damaged {
		if _, ok := listed[n]; ok {
			_ = d.verifyNow(c, n) // it notes the damage, unless the object was replaced meanwhile
		}
	}
	if a.Prune && len(a.Clones) > 0 && len(missing)+len(damaged) == 0 {
		return d.prune(c, listed, found.Set())
	}
	return nil
}

// prune removes the listed objects that are not worth keeping.
func (d *Disk) prune(c *volumeCopy, listed map[format.Name]int64, needed *needs.Set) error {
	for n := range listed {
		if needed.Keeps(n) {
			continue
		}
		if err := d.delete(c, n); err != nil && !errors.Is(err, ErrBusy) {
			return err
		}
	}
	return nil
}

// isStillMissing reports whether an object that was not listed has not arrived since, and is not arriving: segments are stored several at a time.
func (d *Disk) isStillMissing(c *volumeCopy, n format.Name) bool {
	file := path.Join(c.dir(), n.String())
	d.mu.Lock()
	_, busy := d.writing[file]
	d.mu.Unlock()
	_, err := d.root.Stat(file)
	if busy {
		d.missed(c, n) // it may fail to arrive
	}
	return err != nil && (!busy || d.isMissing(c, n))
}

// isMissing reports whether the last audit has found an object missing.
func (d *Disk) isMissing(c *volumeCopy, n format.Name) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, known := slices.BinarySearch(c.audit.missing, n.String())
	return known
}

// isBefore reports whether a segment was stored after all that the audit names.
func (a *Audit) isBefore(n format.Name) bool {
	last, ok := format.ParseNumber(a.Segment)
	return len(a.Clones) == 0 && (!ok || n.Epoch >= last.Epoch && n.Number.Number > last.Number)
}

// listed returns the copy's objects with their sizes.
func (d *Disk) listed(c *volumeCopy) (map[format.Name]int64, error) {
	all := map[format.Name]int64{}
	err := d.eachObject(c, "", "", func(text string, size func() (int64, error)) error {
		n, err := size()
		if name, ok := format.ParseName(text); ok && err == nil {
			all[name] = n
		}
		return ignore(err, fs.ErrNotExist)
	})
	return all, errors.Join(err, d.isThere(), c.isThere(d))
}

// needed returns what the copy must have.
func (d *Disk) needed(ctx context.Context, c *volumeCopy, a *Audit, listed map[format.Name]int64) (*needs.Found, error) {
	if a.Spread {
		return d.neededOfPart(ctx, c, a, listed)
	}
	return a.find(ctx, c.volume, listed, d.reader(c, listed))
}

// reader reads the listed objects of a copy.
func (d *Disk) reader(c *volumeCopy, listed map[format.Name]int64) needs.Reader {
	return func(ctx context.Context, name string, most int64) ([]byte, error) {
		if n, _ := format.ParseName(name); listed[n] == 0 { // the folder may still have the file open
			return nil, objects.ErrNotExist
		}
		b, err := d.folder.Tail(ctx, path.Join(c.dir(), name), min(most, MaxObject))
		return b, errors.Join(err, ctx.Err())
	}
}

// find returns what a volume needs, whose objects are listed.
func (a *Audit) find(ctx context.Context, volume format.ID, listed map[format.Name]int64, read needs.Reader) (*needs.Found, error) {
	r := needs.Reported{NoSegment: a.Segment == ""}
	r.Checkpoint, _ = format.ParseNumber(a.Checkpoint)
	r.Segment, _ = format.ParseNumber(a.Segment)
	if len(a.Clones) == 0 {
		return needs.OfCopy(ctx, read, volume, listed, r)
	}
	clones := make([]format.ID, len(a.Clones))
	for i, text := range a.Clones {
		clones[i], _ = format.ParseID(text) // no snapshot is kept for another text
	}
	return needs.OfDeleted(ctx, read, volume, r.Checkpoint, clones)
}

// audited takes the result of an audit, and corrects what the copy is counted to take. before is the state when the audit began. The error is ErrBusy
// if the missing objects may have been deleted or stored since.
func (d *Disk) audited(c *volumeCopy, a *Audit, before *audit, listed map[format.Name]int64, missing []string) error {
	c.visible.Lock() // no object has come or gone without being counted
	defer c.visible.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	now := &c.audit
	switch {
	case c.removing:
		return ErrNoCopy
	case len(missing) > 0 && (now.deletes != before.deletes || len(now.missing) != len(before.missing)):
		return fmt.Errorf("%w: the volume's gateway changes the copy", ErrBusy)
	case now.changes == before.changes:
		d.used -= c.bytes
		c.bytes, c.objects = 0, 0
		for size := range maps.Values(listed) {
			c.count(d, 1, size)
		}
	}
	if now.doubts == before.doubts { // else another audit is due
		now.round = max(a.Round, notAsked)
	}
	if !slices.Equal(now.missing, missing) {
		now.doubts++ // for the volume's gateway
	}
	now.missing, now.ended = missing, time.Now()
	now.recent = slices.DeleteFunc(now.recent, func(n format.Name) bool { return !a.isBefore(n) })
	return nil
}
