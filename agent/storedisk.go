package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
)

// diskPatience times Options.slow is how long the store disk may take for a small write before it counts as failed.
const diskPatience = 15

// errOpening is why a disk can't be used yet.
var errOpening = errors.New("the agent is reading the disk")

// storeDisk keeps copies of volumes on a disk, and serves them. Nothing else waits for the disk: one that fails, or is not mounted, is
// reported and tried again, and the replicas are served all the same.
type storeDisk struct {
	a          *Agent
	dir        string
	options    copies.Options
	group      *storeDisks
	neighbours atomic.Pointer[neighbours]   // nil before the disk is opened
	serving    atomic.Pointer[http.Handler] // nil while the disk can't be used
	removes    wait.Signal                  // there is something to remove
	news       wait.Signal                  // there is something to report
	looked     chan struct{}                // closed after the first attempt to open the disk
	tests      *diskTests                   // of other daemons' disks
	audits     *audits

	descriptions *descriptions
	former       *lru.Cache[formerCopy, struct{}]

	mu       sync.Mutex // never held during I/O
	disk     *copies.Disk
	stop     func()        // ends the scrub of disk, and waits for it
	status   copies.Status // when the disk was last looked at
	err      error         // why it can't be used
	reported []openapi.StoredCopy
	toldFree uint64          // in the last report
	damaged  int             // objects
	asked    time.Time       // since when the disk owes an answer; zero if it doesn't
	unneeded map[string]bool // copies that the control plane wants to be removed
}

// newStoreDisk returns an error if the folder can't be meant.
func newStoreDisk(group *storeDisks, dir string) (*storeDisk, error) {
	a := group.a
	d := &storeDisk{
		a: a, group: group, dir: dir, err: errOpening,
		removes: wait.NewSignal(), news: wait.NewSignal(), looked: make(chan struct{}),
	}
	d.tests, d.audits = newDiskTests(a, d.news), newAudits(a.log, d.now, d.news)
	d.descriptions = newDescriptions(a.log, d.now, d.news)
	d.status.Incarnation = group.known.recall(dir, "")
	peers, err := newStorePeers(a)
	if err != nil {
		return nil, err
	}
	if d.former, err = lru.New[formerCopy, struct{}](maxFormer); err != nil {
		return nil, err
	}
	d.options = copies.Options{
		Peers: peers.find, Daemon: a.id, Size: uint64(a.opts.StoreSize), Spare: d.spare, Log: a.logPart, PageCache: a.opts.PageCache,
		Known: d.status.Incarnation, MaxFill: func() int { return int(group.maxFill.Load()) }, Unneeded: d.isFormer,
	}
	if err := d.createFirst(); err != nil {
		return nil, bad("StoreDir", "%v", err)
	}
	return d, examineStore(d.dir, &d.options)
}

// recall implements [copies.Options.Recall].
func (d *storeDisk) recall(id string) (copies.Incarnation, error) {
	if other := d.group.openAs(id); other != nil {
		return copies.Incarnation{}, fmt.Errorf(
			"%s is an image of the disk in %s; empty one of them, and format it with graven store format", d.dir, other.dir)
	}
	return d.group.known.recall(d.dir, id), nil
}

// remember records that the folder has this disk now. The caller holds the group's lock for openings.
func (d *storeDisk) remember(disk copies.Incarnation) {
	if dir := d.group.known.opened(d.dir, disk); dir != "" {
		d.a.log.Info("the store disk has moved to another folder", "disk", disk.Disk, "from", dir, "dir", d.dir)
		other := d.group.all[slices.Index(d.group.known.dirs, dir)]
		d.mu.Lock()
		status, reported := d.status, d.reported
		d.mu.Unlock()
		other.mu.Lock()
		other.status, other.reported = status, reported
		other.mu.Unlock()
		other.news.Notify()
	}
	if err := d.group.known.save(); err != nil {
		d.a.log.Warn("can't store the record of the store disk; an older image of it would not be detected", "err", err)
	}
}

// createFirst creates the disk if the daemon has never had one, and it should be in the daemon's own folder.
func (d *storeDisk) createFirst() error {
	if d.status.Disk != "" || !CreatesStore(d.a.opts.Dir, d.dir) {
		return nil
	}
	unfinished := d.dir + ".new"
	err := errors.Join(os.RemoveAll(unfinished), os.Mkdir(unfinished, 0o700))
	if err == nil {
		_, err = copies.Format(unfinished)
	}
	if err == nil {
		err = os.Rename(unfinished, d.dir)
	}
	return errors.Join(err, atomicfile.SyncDir(filepath.Dir(d.dir)))
}

// watch opens the disk, and looks after it until ctx ends.
func (d *storeDisk) watch(ctx context.Context) {
	first := sync.OnceFunc(func() { close(d.looked) })
	for {
		d.look(ctx)
		first()
		if wait.Sleep(ctx, 2*d.a.opts.slow) != nil {
			break
		}
	}
	if disk := d.now(); disk != nil {
		d.close(disk)
	}
}

// look opens the disk if it is not open, tries to write to it, and has changes reported.
func (d *storeDisk) look(ctx context.Context) {
	disk := d.now()
	var err error
	if disk == nil {
		if disk, err = d.open(ctx); err != nil {
			d.found(nil, err)
			return
		}
	}
	d.ask(time.Now())
	err = disk.Probe()
	s := disk.Status()
	d.ask(time.Time{})
	d.found(&s, cmp.Or(err, s.Err))
	if errors.Is(err, copies.ErrNoDisk) { // it was unmounted, or covered
		d.close(disk)
	}
}

func (d *storeDisk) ask(since time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.asked = since
}

// found records how the disk is, and logs and reports what has changed. s is nil if the disk could not be opened.
func (d *storeDisk) found(s *copies.Status, err error) {
	damaged := 0
	if disk := d.now(); disk != nil {
		all := disk.Copies()
		for _, c := range all {
			damaged += len(c.Damaged)
		}
		d.audits.look(all)
		d.descriptions.look(all)
	}
	d.mu.Lock()
	was, more := d.err, damaged > d.damaged
	d.err, d.damaged = err, damaged
	wasSlow, filled := d.status.SlowRate > 0, false
	if s != nil {
		d.status, filled = *s, isNews(d.toldFree, s.Free, s.Used)
	}
	d.mu.Unlock()
	if s != nil && wasSlow != (s.SlowRate > 0) {
		d.tellSpeed(s.SlowRate)
	}
	switch {
	case err != nil && (was == nil || was.Error() != err.Error()):
		d.a.log.Error("the store disk can't be used; the agent tries again, and serves its replicas meanwhile", "dir", d.dir, "err", err)
	case err == nil && was != nil && !errors.Is(was, errOpening):
		d.a.log.Info("the store disk can be used again", "dir", d.dir)
	case more:
		d.a.log.Error("objects on the store disk are damaged or missing; the gateways of their volumes replace them", "dir", d.dir, "objects", damaged)
	case filled, err == nil && was != nil && len(d.group.all) > 1: // it may have been reported as being read
	default:
		return
	}
	d.news.Notify()
}

// tellSpeed logs and reports that the disk has become slow, or with 0 that it no longer is.
func (d *storeDisk) tellSpeed(rate uint64) {
	if rate > 0 {
		d.a.log.Warn("the store disk is slow; see whether the kernel reports errors of the disk", "dir", d.dir, "bytes_per_second", rate)
	} else {
		d.a.log.Info("the store disk is no longer slow", "dir", d.dir)
	}
	d.news.Notify()
}

// open opens the disk and starts to serve and to scrub it.
func (d *storeDisk) open(ctx context.Context) (*copies.Disk, error) {
	d.findNeighbours()
	o := d.options
	o.Recall = d.recall
	disk, err := copies.Open(d.dir, o)
	if err != nil {
		return nil, err
	}
	s := disk.Status()
	d.group.opening.Lock()
	defer d.group.opening.Unlock()
	if _, err := d.recall(s.Disk); err != nil { // an image of it was opened meanwhile
		return nil, errors.Join(err, disk.Close())
	}
	d.remember(s.Incarnation)
	log := d.a.log.With("dir", d.dir, "disk", s.Disk, "addr", d.group.address, "place", s.Place.Text, "copies", len(disk.Copies()), "free_bytes", s.Free, "size_bytes", s.Size)
	if log.Info("serving copies of volumes"); s.Volatile() {
		log.Warn("the store disk is volatile: all copies on it are lost when the machine restarts; give the agent a folder on a disk")
	}
	scrubbing, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		var watching sync.WaitGroup
		defer watching.Wait()
		watching.Go(func() { disk.WatchSpeed(scrubbing) })
		disk.Scrub(scrubbing)
	}()
	d.mu.Lock()
	d.status = s
	d.disk, d.stop = disk, func() { cancel(); <-done }
	d.mu.Unlock()
	disk.OnDescriptionRead(func() { d.news.Notify() }) // the answer to a report has the changed descriptions
	h := copies.GuardedWith(disk, d.a.storeTrust, d.a.checkHolder)
	d.serving.Store(&h)
	d.removes.Notify() // those that were cut off
	return disk, nil
}

// close stops using the disk. The next look opens it again.
func (d *storeDisk) close(disk *copies.Disk) {
	d.serving.Store(nil)
	d.mu.Lock()
	stop := d.stop
	d.disk = nil
	d.mu.Unlock()
	stop()
	if err := disk.Close(); err != nil {
		d.a.log.Warn("can't close the store disk", "dir", d.dir, "err", err)
	}
}

// now returns the disk, or nil if it is not open.
func (d *storeDisk) now() *copies.Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.disk
}

// identity returns the ID of the disk that is open, or was open last.
func (d *storeDisk) identity() (id string, open bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.status.Disk, d.disk != nil
}
