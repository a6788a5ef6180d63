package copies

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/aio"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/pace"
)

// Errors of Format and Open; test with errors.Is.
var (
	// ErrNoDisk: the folder is missing, or is no disk. Usually its file system is not mounted.
	ErrNoDisk = errors.New("there is no disk here")
	// ErrNotEmpty: only an empty folder can become a disk.
	ErrNotEmpty = errors.New("the folder is not empty")
	// ErrIsDisk: the folder is a disk already, and was in use.
	ErrIsDisk = errors.New("the folder is a disk already")
	// ErrInUse: another process has the disk open.
	ErrInUse = errors.New("the disk is in use")
	// ErrOtherDaemon: the disk belongs to another daemon.
	ErrOtherDaemon = errors.New("the disk belongs to another daemon")
	// ErrOldImage: the disk was restored to an earlier state, and lacks what was stored since.
	ErrOldImage = errors.New("the disk is an older image of itself")
	// ErrSize: the disk can't have the size that Options has.
	ErrSize = errors.New("the size is larger than the file system")
)

// Incarnation tells a disk from others, and from its own earlier images.
type Incarnation struct {
	Disk  string `json:"disk"`  // the ID that Format gave it
	Opens uint64 `json:"opens"` // how often it was opened
}

// Options of Open.
type Options struct {
	// Daemon is the daemon's ID. The first Open binds the disk to it.
	Daemon string
	// Size is how many bytes the copies may take; 0 for what the file system has.
	Size uint64
	// Spare returns how many of the file system's free bytes are needed for something else, such as a log's pool. Nil: none.
	Spare func() uint64
	// MaxFill returns up to how many percent rebuilds, moves and jobs may fill the disk. It must not wait. Nil or 0: 90.
	MaxFill func() int
	// Unneeded reports whether a copy has left its volume permanently, and must not be created. Nil: none has.
	Unneeded func(copyID string) bool
	// Known is the newest incarnation that the daemon knows, from [Status], if any. A newly formatted disk has another ID, and is accepted. One
	// that was used before Known is not.
	Known Incarnation
	// Recall replaces Known for a daemon whose disks may change their folders. It gets the ID of the disk in the
	// folder, or "". Its error ends the open before the disk is changed.
	Recall func(disk string) (Incarnation, error)
	// Log gives access to the daemon's replicas of logs. Nil: it has none.
	Log Log
	// Peers finds the other parts of a volume, for audits and for the rights of clones. Nil: these fail for a volume with several parts.
	Peers Peers
	// PageCache makes the first read of a block fill the page cache. Otherwise only a read that is repeated within a minute does.
	// It also makes the writes of segments and merged objects fill the page cache.
	PageCache bool

	statfs func(*unix.Statfs_t) error // in the place of the file system's answer, for tests
}

// Disk is a folder with copies.
type Disk struct {
	descriptionRead atomic.Pointer[func()]

	dir    string
	root   *os.Root // stays open, so all calls reach the same file system
	lock   *os.File // the same folder
	inode  fs.FileInfo
	folder *objects.Folder // all copies' objects, by their paths below root
	marker marker

	noDirect bool // see Options.PageCache
	place    objects.Place
	size     uint64 // see Options
	fs       func(*unix.Statfs_t) error
	spare    func() uint64 // see Options
	log      Log
	peers    Peers
	built    atomic.Uint64 // see Status.FromLog
	opened   uint64        // at random: an older image of the disk repeats the count of opens
	close    func() error
	speed    speed
	turns    pace.Clock
	lines    openLines
	bodies   aio.Pool // buffers for the objects that are being received

	maxFill  func() int        // see Options
	unneeded func(string) bool // the same

	stages *lru.Cache[string, *stage] // by their paths
	pieces aio.Pool

	creating sync.Mutex // held while a copy is created or removed

	mu       sync.Mutex // guards what follows, and is never held during I/O
	copies   map[string]*volumeCopy
	used     uint64              // by objects
	reserved uint64              // for objects that are being put
	writing  map[string]struct{} // paths of objects that are being put or deleted
}

// Status says how a disk is.
type Status struct {
	Incarnation
	Place            objects.Place // what kind of file system it is on; see Volatile
	Size, Used, Free uint64        // bytes; the disk's fill is Used / (Used + Free)
	FromLog          uint64        // bytes of objects that were built from replicas of logs since the disk was opened
	FewInodes        bool          // the free inodes limit Free
	// SlowRate is how many bytes a second the disk moves while that is too slow; else 0. See [Disk.WatchSpeed].
	SlowRate uint64
	// Err says why nothing can be stored on the disk now, and what to do about it.
	Err error
}

// Volatile reports whether the copies are lost when the host restarts.
func (s *Status) Volatile() bool { return s.Place.Kind == objects.KindVolatile }

// Open opens a disk. It looks at each file, which takes a minute for some TiB on rotating disks. Errors say what is wrong where, and what to do.
func Open(dir string, o Options) (*Disk, error) {
	if o.Daemon == "" {
		return nil, errors.New("the disk needs the ID of its daemon")
	}
	root, lock, err := enter(dir)
	if err != nil {
		return nil, err
	}
	stages, _ := lru.New[string, *stage](maxStages) // it fails only for a size below 1
	d := &Disk{
		stages: stages, pieces: aio.Pool{Size: pieceBuffer}, bodies: aio.Pool{Size: buffer}, unneeded: o.Unneeded,
		dir: dir, root: root, lock: lock, folder: objects.FolderIn(root), spare: o.Spare, log: o.Log, peers: o.Peers, opened: rand.Uint64(),
		copies: map[string]*volumeCopy{}, writing: map[string]struct{}{}, maxFill: o.MaxFill, noDirect: o.PageCache,
	}
	d.close = sync.OnceValue(func() error {
		d.lines.close()
		d.keepChanged()
		return errors.Join(leave(lock), d.folder.Close())
	})
	if err := d.open(&o); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// Examine returns the error that Open would return for a disk that is another daemon's, has a wrong size, or is none. It changes nothing, and
// needs no Options.Daemon.
func Examine(dir string, o Options) error {
	root, lock, err := enter(dir)
	if err != nil {
		return err
	}
	defer func() { _ = errors.Join(leave(lock), root.Close()) }() // nothing was written to them
	return (&Disk{dir: dir, root: root, lock: lock}).check(&o)
}

func (d *Disk) open(o *Options) error {
	if err := d.check(o); err != nil {
		return err
	}
	d.marker.Daemon = o.Daemon
	d.marker.Opens++
	err := save(d.root, markerName, &d.marker)
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) { // it has to be opened, so that space can be freed
		err = overwrite(d.root, markerName, &d.marker)
	}
	if err != nil {
		return fmt.Errorf("write to the disk %s: %w; %s", d.dir, err, remedy(err))
	}
	return d.loadCopies()
}

// check compares the disk with the options, and changes nothing.
func (d *Disk) check(o *Options) error {
	m := &d.marker
	err := load(d.root, markerName, m)
	if o.Recall != nil {
		var refused error
		if o.Known, refused = o.Recall(m.Disk); refused != nil {
			return refused
		}
	}
	switch {
	case errors.Is(err, fs.ErrNotExist) && o.Known.Disk != "":
		return fmt.Errorf("%w: %s has no file %s; mount the file system of disk %s there, or if that disk is lost, make a new one with: graven store format %s",
			ErrNoDisk, d.dir, markerName, o.Known.Disk, d.dir)
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: %s has no file %s; mount the disk's file system there, or make a new disk with: graven store format %s", ErrNoDisk, d.dir, markerName, d.dir)
	case err != nil:
		return fmt.Errorf("%w; if it can't be restored, %s, and run: graven store format %s", err, setAside, d.dir)
	case m.Daemon != "" && o.Daemon != "" && m.Daemon != o.Daemon:
		return fmt.Errorf("%w: %s is disk %s of daemon %s, not of %s; mount this daemon's disk there, or if that daemon is lost, give this daemon the disk with its copies: graven store release %s", ErrOtherDaemon, d.dir, m.Disk, m.Daemon, o.Daemon, d.dir)
	case o.Known.Disk != "" && m.Disk != o.Known.Disk && m.Daemon != "": // such as the folder below the disk that should be mounted there
		return fmt.Errorf("%w: %s has disk %s, which the daemon has replaced by disk %s; mount the file system of the newer disk there, or go back to this disk with its copies: graven store release %s",
			ErrNoDisk, d.dir, m.Disk, o.Known.Disk, d.dir)
	case m.Disk == o.Known.Disk && m.Opens < o.Known.Opens:
		return fmt.Errorf("%w: %s was opened %d times, but disk %s %d times; mount the newest image, or %s, and run: graven store format %s",
			ErrOldImage, d.dir, m.Opens, m.Disk, o.Known.Opens, setAside, d.dir)
	}
	if d.inode, err = d.lock.Stat(); err != nil {
		return fmt.Errorf("open the disk %s: %w", d.dir, err)
	}
	if d.place, err = objects.Describe(objects.Location{Dir: d.dir}); err != nil {
		return err
	}
	d.fs = o.statfs
	system, err := d.statfs()
	if err != nil {
		return err
	}
	if d.size = o.Size; d.size > system.all && !d.sizeVaries() {
		return fmt.Errorf("%w: %d bytes, but the file system of %s has only %d; give a smaller size, or mount the disk's file system there", ErrSize, o.Size, d.dir, system.all)
	}
	return nil
}

// isThere returns an error if the disk's folder has gone from its place, or is covered by another file system.
func (d *Disk) isThere() error {
	info, err := os.Stat(d.dir)
	if err == nil && os.SameFile(info, d.inode) {
		return nil
	}
	return fmt.Errorf("%w: %s is no longer the folder that the agent has opened; mount the disk's file system there again", ErrNoDisk, d.dir)
}

// Probe writes to the disk, and returns why that fails. A full disk is no error: Status has its free space.
func (d *Disk) Probe() error {
	err := d.isThere()
	if err != nil {
		return err
	}
	d.findVanished()
	const name = markerName + "-probe"
	f, err := d.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err == nil {
		_, err = f.Write([]byte("graven\n"))
		err = errors.Join(err, f.Sync(), f.Close(), d.root.Remove(name))
	}
	if err == nil || errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return nil
	}
	return fmt.Errorf("write to the disk %s: %w; %s", d.dir, err, remedy(err))
}

// Status returns how the disk is now.
func (d *Disk) Status() Status {
	room, err := d.statfs()
	s := Status{Incarnation: d.marker.Incarnation, Place: d.place, Size: d.sizeIn(room.all), FromLog: d.built.Load()}
	s.Err = cmp.Or(d.isThere(), err)
	if system, err := d.fileSystem(); err == nil {
		s.FewInodes = hasFewInodes(&system)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	s.SlowRate = d.speed.slow.Load()
	s.Used, s.Free = d.fill(room)
	return s
}

// Close closes the disk. Requests that still run fail.
func (d *Disk) Close() error { return d.close() }
