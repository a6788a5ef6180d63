package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/serving"
)

// maxSocketPath is how long the path of a unix socket can be.
const maxSocketPath = 107

// maxLockFile is how much of a socket's lock file is read.
const maxLockFile = 4 << 10

// socketLock is a locked file beside a socket. It says which gateway serves there, or did until it crashed: the next
// one may take the volume over from that gateway at once, but from no other, because the volume may have moved to
// another host.
type socketLock struct {
	file   *os.File
	socket string

	mu     sync.Mutex
	last   gatewayRecord
	length int // of the file, without its last byte
}

var errSocketInUse = errors.New("another `graven volume serve`")

type gatewayRecord struct {
	VolumeID string `json:"volume_id,omitempty"`
	WriterID string `json:"writer_id,omitempty"`
	PID      int    `json:"pid"`
	Gone     bool   `json:"gone,omitempty"`      // the last gateway has not found the volume
	MemoryID uint32 `json:"memory_id,omitempty"` // tells this record from one that was lost
	// BlockSize is the volume's logical block size; 0 if the gateway, or the API server, is of an older release.
	BlockSize int32 `json:"block_size_bytes,omitempty"`
	serving.Memory
}

// defaultSocket is where a volume is served if the user names no socket.
func defaultSocket(volume string) string {
	dir := os.Getenv("XDG_RUNTIME_DIR")
	switch {
	case os.Getuid() == 0:
		dir = "/run/graven"
	case dir == "":
		dir = filepath.Join(os.TempDir(), "graven-"+strconv.Itoa(os.Getuid()))
	default:
		dir = filepath.Join(dir, "graven")
	}
	return filepath.Join(dir, volume+".sock")
}

// socketOf returns where a volume is served, if the user names a socket or "". graven-volume@.service names /run/graven-NAME/NAME.sock,
// which is too long if NAME has more than 44 bytes. In such a folder of its own, the volume's socket needs no name.
func socketOf(named, volume string) (string, error) {
	path, err := filepath.Abs(cmp.Or(named, defaultSocket(volume)))
	if err != nil {
		return "", fmt.Errorf("--socket: %w", err)
	}
	dir, file := filepath.Split(path)
	if len(path) > maxSocketPath && file == volume+".sock" && strings.HasSuffix(dir, volume+"/") {
		path = filepath.Join(dir, "volume.sock")
	}
	return path, nil
}

// lockSocket takes the socket's path for this process. It creates the folder if the path is the default one.
func lockSocket(path string, usual bool) (*socketLock, error) {
	if len(path) > maxSocketPath {
		return nil, usagef("%s has %d bytes, and the path of a socket can have %d: name a shorter one with --socket", path, len(path), maxSocketPath)
	}
	if usual {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return nil, withHint(fmt.Errorf("make the folder of the socket: %w", err), "choose another place with --socket")
		}
		if err := checkOwner(filepath.Dir(path)); err != nil {
			return nil, withHint(err, "remove it, or choose another place with --socket")
		}
	}
	for {
		l, err := lockFileOf(path)
		if err != nil || l.hasItsName() {
			return l, err
		}
		if err := l.release(); err != nil { // its last holder has removed it
			return nil, err
		}
	}
}

func lockFileOf(path string) (*socketLock, error) {
	file, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, withHint(fmt.Errorf("--socket: %w", err), "the folder must exist, and you must be allowed to write to it")
	}
	l := &socketLock{file: file, socket: path}
	locked := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	text, err := io.ReadAll(io.LimitReader(file, maxLockFile))
	l.length = len(text) - 1
	_ = json.Unmarshal(text, &l.last) // an empty or damaged one names no predecessor
	if errors.Is(locked, unix.EWOULDBLOCK) {
		return nil, errors.Join(withHint(fmt.Errorf("%w (process %d) uses the socket %s", errSocketInUse, l.last.PID, path),
			"stop it, or choose another socket with --socket"), file.Close())
	}
	if err := errors.Join(locked, err); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", file.Name(), err), file.Close())
	}
	return l, nil
}

// checkOwner returns an error if another user could replace sockets in the folder. Below /tmp, anybody can make a folder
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

// left returns what was last recorded about a volume on this socket.
func (l *socketLock) left(volumeID string) gatewayRecord {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last.VolumeID != volumeID {
		return gatewayRecord{}
	}
	return l.last
}

// record changes what is stored about the volume that is served here.
func (l *socketLock) record(volumeID string, change func(*gatewayRecord)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last.VolumeID != volumeID {
		l.last = gatewayRecord{VolumeID: volumeID, MemoryID: rand.Uint32()}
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

// isSocketOf reports whether a socket is named after a volume. With any other, the user may have mistyped the volume's name.
func isSocketOf(socket, volume string) bool {
	return filepath.Base(socket) == volume+".sock" || socket == unitSocket(volume)
}

// noteGone tells a disk of the kernel, which would wait for ever, that the volume on a socket no longer exists.
func noteGone(socket string) error {
	if _, err := os.Stat(socket + ".lock"); err != nil {
		return nil //nolint:nilerr // nothing was served there
	}
	l, err := lockSocket(socket, false)
	if err != nil {
		return nil //nolint:nilerr // another volume is served there
	}
	return errors.Join(l.record(l.last.VolumeID, func(r *gatewayRecord) { r.Gone = true }), l.release())
}

// listen makes the socket, which only this user can connect to.
func (l *socketLock) listen() (net.Listener, error) {
	if info, err := os.Lstat(l.socket); err == nil {
		if info.Mode()&os.ModeSocket == 0 {
			return nil, usagef("--socket: %s exists and is no socket: choose another path", l.socket)
		}
		if err := os.Remove(l.socket); err != nil { // a crash has left it
			return nil, fmt.Errorf("--socket: %w", err)
		}
	}
	mask := unix.Umask(0o177)
	ln, err := net.Listen("unix", l.socket)
	unix.Umask(mask)
	if err != nil {
		return nil, fmt.Errorf("--socket: %w", err)
	}
	return ln, nil
}

// release gives the path up. The file stays; see remove.
func (l *socketLock) release() error { return l.file.Close() }
