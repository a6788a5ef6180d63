package socket

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/fault"
)

// Lock is a locked file beside a socket. The file says which gateway serves there, or served until
// it crashed. The next gateway may take the volume over from that gateway at once, but from no
// other gateway, because the volume may have moved to another host.
type Lock struct {
	file *os.File
	path string // of the socket

	mu     sync.Mutex
	last   Record
	length int // of the file, without its last byte
}

// ErrInUse means that another gateway holds the lock.
var ErrInUse = errors.New("another `graven volume serve`")

// Acquire takes the socket's path for this process. It creates the folder if the path is the default one.
func Acquire(path string, usual bool) (*Lock, error) {
	if len(path) > maxSocketPath {
		return nil, fault.Invalidf("%s has %d bytes, and the path of a socket can have %d: name a shorter one with --socket", path, len(path), maxSocketPath)
	}
	if usual {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return nil, fault.WithHint(fmt.Errorf("make the folder of the socket: %w", err), "choose another place with --socket")
		}
		if err := checkOwner(filepath.Dir(path)); err != nil {
			return nil, fault.WithHint(err, "remove it, or choose another place with --socket")
		}
	}
	for {
		l, err := lockFileOf(path)
		if err != nil || l.hasItsName() {
			return l, err
		}
		if err := l.Release(); err != nil { // its last holder has removed it
			return nil, err
		}
	}
}

func lockFileOf(path string) (*Lock, error) {
	file, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fault.WithHint(fmt.Errorf("--socket: %w", err), "the folder must exist, and you must be allowed to write to it")
	}
	l := &Lock{file: file, path: path}
	locked := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	text, err := io.ReadAll(io.LimitReader(file, maxLockFile))
	l.length = len(text) - 1
	_ = json.Unmarshal(text, &l.last) // an empty or damaged file names no predecessor
	if errors.Is(locked, unix.EWOULDBLOCK) {
		return nil, errors.Join(fault.WithHint(fmt.Errorf("%w (process %d) uses the socket %s", ErrInUse, l.last.PID, path),
			"stop it, or choose another socket with --socket"), file.Close())
	}
	if err := errors.Join(locked, err); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", file.Name(), err), file.Close())
	}
	return l, nil
}

// checkOwner returns an error if another user could replace sockets in the folder. Below /tmp, any user can make a folder
// with the usual name first.
func checkOwner(dir string) error {
	var info unix.Stat_t
	if err := unix.Lstat(dir, &info); err != nil {
		return fmt.Errorf("the folder of the socket: %w", err)
	}
	if info.Mode&unix.S_IFMT != unix.S_IFDIR || int(info.Uid) != os.Getuid() && info.Uid != 0 || info.Mode&0o002 != 0 {
		return fmt.Errorf("other users can replace sockets in %s: it must be your own folder, and not writable for everybody", dir)
	}
	return nil
}

// Path returns the path of the socket.
func (l *Lock) Path() string { return l.path }

// Last returns the newest record of a volume on this socket.
func (l *Lock) Last(volumeID string) Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last.VolumeID != volumeID {
		return Record{Memory: l.last.ForAnotherVolume()}
	}
	return l.last
}

// Update changes the record of the volume that is served here.
func (l *Lock) Update(volumeID string, change func(*Record)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last.VolumeID != volumeID {
		l.last = Record{VolumeID: volumeID, MemoryID: rand.Uint32(), Memory: l.last.ForAnotherVolume()}
	}
	l.last.PID, l.last.Gone = os.Getpid(), false
	change(&l.last)
	b, err := json.Marshal(l.last)
	if err != nil {
		return err
	}
	l.length = max(l.length, len(b)) // one write covers the old text, so a process that is killed leaves either
	if _, err := l.file.WriteAt(fmt.Appendf(nil, "%-*s\n", l.length, b), 0); err != nil {
		return fmt.Errorf("write %s: %w", l.file.Name(), err)
	}
	return nil
}

// Listen makes the socket, which only this user can connect to.
func (l *Lock) Listen(ctx context.Context) (net.Listener, error) {
	if info, err := os.Lstat(l.path); err == nil {
		if info.Mode()&os.ModeSocket == 0 {
			return nil, fault.Invalidf("--socket: %s exists and is no socket: choose another path", l.path)
		}
		if err := os.Remove(l.path); err != nil { // a crash has left it
			return nil, fmt.Errorf("--socket: %w", err)
		}
	}
	// The file gets the mode of the unbound socket. A change of the umask would affect all threads.
	private := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) (err error) {
		cerr := c.Control(func(fd uintptr) { err = unix.Fchmod(int(fd), 0o600) })
		return errors.Join(cerr, err)
	}}
	ln, err := private.Listen(context.WithoutCancel(ctx), "unix", l.path)
	if err != nil {
		return nil, fmt.Errorf("--socket: %w", err)
	}
	return ln, nil
}

// Release gives the path up. The lock file stays.
func (l *Lock) Release() error { return l.file.Close() }
