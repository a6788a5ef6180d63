package backup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/objects"
)

// Root runs the commands, another user runs the agents, and both need all files in a target's folder. So root gives its
// files to that user. NFS with root_squash refuses that, and root's reads, too; there root makes its requests as that
// user. If root can do neither, the marker gets the folder's permissions, and each object gets those of the marker.
//
// A folder that only root may write is of no use to the packaged agent, so a new target gives it to that agent's user.
// If root keeps the folder, the marker and the key's check stay readable, so that a chown of the folder suffices later.

const (
	markerFile = "graven-store"
	nobody     = 65534 // owns what a squashed root has created
)

// account is a user and a group. The user 0 stands for the process's own account.
type account struct{ uid, gid int }

// become has the goroutine use files as the account, until it calls back. It changes nothing without root's rights.
func (a account) become() (back func()) {
	if a.uid == 0 || os.Geteuid() != 0 {
		return func() {}
	}
	runtime.LockOSThread() // these IDs belong to the thread
	gid, _ := unix.SetfsgidRetGid(a.gid)
	uid, _ := unix.SetfsuidRetUid(a.uid) // a refusal shows in the next request
	return func() {
		_ = unix.Setfsuid(uid) // a thread may always return to its own IDs
		_ = unix.Setfsgid(gid)
		runtime.UnlockOSThread()
	}
}

func (a account) do(request func() error) error {
	defer a.become()()
	return request()
}

// agentsOf returns the account of the agents that use a folder, as far as root can tell: the folder's owner, or the
// user of the packaged agent if the folder is no user's own.
func agentsOf(dir string) account {
	var st syscall.Stat_t
	isHidden := syscall.Stat(dir, &st) != nil
	owner := account{int(st.Uid), int(st.Gid)}
	isCommon := (owner.uid == 0 || owner.uid == nobody) && sharedMode(st.Mode) != 0
	if !isHidden && !isCommon {
		return owner
	}
	return cmp.Or(packagedAgent(), owner)
}

// packagedAgent returns the account of the package's services, or zero if this host has none.
func packagedAgent() (a account) {
	if packaged, err := user.Lookup("graven"); err == nil {
		a.uid, _ = strconv.Atoi(packaged.Uid) // numbers on Linux
		a.gid, _ = strconv.Atoi(packaged.Gid)
	}
	return a
}

// ownObjects are the entries at the top of a target's folder; read-only.
var ownObjects = []string{markerFile, keyCheck, probeObject, runsFolder, piecesFolder, EtcdFolder}

// claimForAgents gives the packaged agent a folder that only root may write. It refuses a folder with other files,
// which the agents must not be able to replace.
func claimForAgents(dir string) error {
	var st syscall.Stat_t
	agents := packagedAgent()
	isRoots := syscall.Stat(dir, &st) == nil && st.Uid == 0 && sharedMode(st.Mode) == 0
	if os.Geteuid() != 0 || agents.uid == 0 || !isRoots {
		return nil
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		isOwn := func(name string) bool { return strings.HasPrefix(e.Name(), path.Clean(name)) }
		if e.Name() != "lost+found" && !slices.ContainsFunc(ownObjects, isOwn) {
			err = fmt.Errorf("it has other files, such as %s", e.Name())
		}
	}
	if err == nil {
		err = os.Chown(dir, agents.uid, agents.gid)
	}
	if err != nil {
		return fault.WithHint(fmt.Errorf("only root may write to %s, and the agents can't get it: %w", dir, err),
			"name an empty folder, or give this one to the user graven, and repeat the command")
	}
	return nil
}

// sharedMode returns the mode of a folder for all who may write to a file or folder with this mode, or 0 if only its
// owner may.
func sharedMode(mode uint32) fs.FileMode {
	switch {
	case mode&0o002 != 0:
		return 0o777
	case mode&0o020 != 0:
		return 0o770
	}
	return 0
}

// offerToAgents lets the agents use a folder that root has made a target, now or earlier.
func offerToAgents(dir string) {
	if os.Geteuid() != 0 {
		return
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return // root acts as the agents' user there
	}
	defer root.Close()

	handOver(dir, markerFile)
	var top, marker syscall.Stat_t
	if syscall.Stat(dir, &top) != nil || syscall.Lstat(filepath.Join(dir, markerFile), &marker) != nil {
		return
	}
	isRoots := marker.Uid == 0 || (marker.Uid == nobody && agentsOf(dir).uid != nobody)
	if mode := sharedMode(top.Mode); isRoots && mode != 0 {
		_ = root.Lchown(markerFile, -1, int(top.Gid))
		_ = root.Chmod(markerFile, mode&0o666)
	}
	for _, top := range ownObjects[1:] {
		_ = fs.WalkDir(root.FS(), path.Clean(top), func(name string, e fs.DirEntry, err error) error {
			if err == nil && e.Type().IsRegular() { // the target may have no such object yet
				handOver(dir, name)
			}
			return nil
		})
	}
}

// handOver lets the target's other users use an object and its folders. A file system that refuses this has its own
// rules for owners.
func handOver(dir, name string) {
	var marker syscall.Stat_t
	_ = syscall.Lstat(filepath.Join(dir, markerFile), &marker) // or else nothing is shared
	shared, agents := sharedMode(marker.Mode), account{}
	if os.Geteuid() == 0 {
		agents = agentsOf(dir)
	}
	staysRoots := shared == 0 && agents.uid == 0 && os.Geteuid() == 0 && (name == markerFile || name == keyCheck)
	if shared == 0 && agents.uid == 0 && !staysRoots {
		return
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer root.Close()

	if staysRoots {
		_ = root.Chmod(name, 0o644) // neither has a secret
		return
	}
	for mode := shared & 0o666; name != "."; name, mode = path.Dir(name), shared {
		if shared == 0 {
			_ = root.Lchown(name, agents.uid, agents.gid)
			continue
		}
		_ = root.Lchown(name, -1, int(marker.Gid))
		_ = root.Chmod(name, mode)
	}
}

// rewriteMarker writes the marker's own bytes over it. A new file would have another mode and owner, and so would lock
// the folder's other users out.
func rewriteMarker(dir string, content []byte) error {
	file, err := os.OpenFile(filepath.Join(dir, markerFile), os.O_RDWR|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	present := make([]byte, len(content))
	n, err := file.Read(present)
	if err == nil && !bytes.Equal(bytes.TrimSpace(present[:n]), bytes.TrimSpace(content)) {
		err = fmt.Errorf("%w: %s has another %s now", objects.ErrForeign, dir, markerFile)
	}
	if err == nil {
		_, err = file.WriteAt(present[:n], 0)
	}
	return errors.Join(err, file.Sync(), file.Close())
}

func ownsFolder(dir string) bool {
	var st syscall.Stat_t
	return syscall.Stat(dir, &st) == nil && int(st.Uid) == os.Geteuid()
}
