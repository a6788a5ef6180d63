package socket

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/gravenio/graven/openapi"
)

// Leave gives the path up. The lock file stays if it may tell the next gateway something: of a
// lease, of clients, or of an attached disk. forget says that the gateway has served, and that no
// disk is about to be attached to it.
func (l *Lock) Leave(volume string, forget bool) error {
	r := l.Last(l.last.VolumeID)
	_, disk := os.Stat(string(DiskOf(volume)))
	switch {
	case r.WriterID != "" || r.Gone || disk == nil:
	case reflect.ValueOf(r.Memory).IsZero(), // no gateway has served here
		forget && len(r.Clients) == 0 && r.Joined == 0 && errors.Is(disk, fs.ErrNotExist):
		return l.remove()
	}
	return l.Release()
}

// hasItsName reports whether the locked file is still the file beside the socket.
func (l *Lock) hasItsName() bool {
	own, err := l.file.Stat()
	named, gone := os.Stat(l.file.Name())
	return err != nil || gone == nil && os.SameFile(own, named)
}

// remove gives the path up, and removes the file if it can. A process that has opened the file may lock it afterwards.
// Acquire then notices that the file has lost its name, and takes a new one.
func (l *Lock) remove() error {
	if l.hasItsName() {
		_ = os.Remove(l.file.Name()) // a file that stays does no harm
	}
	return l.Release()
}

// RemoveLockFile removes the lock files of a deleted or renamed volume from the usual folder of
// sockets. A renamed volume keeps the file of a gateway that has crashed, or was stopped under its
// clients: only that file tells later commands that no guest waits on this host.
func RemoveLockFile(v *openapi.Volume, renamed bool) {
	if _, err := os.Stat(string(DiskOf(v.Name))); err == nil {
		return
	}
	// The file's writer ID does not prove an orderly end: a command that opens the volume clears it.
	suspected := v.LostGateway != nil || slices.ContainsFunc(v.Hosts, func(e openapi.VolumeHost) bool { return e.Kept })
	sockets := []string{Default(v.Name)}
	for _, e := range v.Hosts { // the volume may have had another name
		if filepath.Dir(e.Socket) == filepath.Dir(sockets[0]) {
			sockets = append(sockets, e.Socket)
		}
	}
	for _, socket := range sockets {
		if r, err := ReadRecord(socket); err != nil || r.VolumeID != v.VolumeID {
			continue
		}
		listed := slices.ContainsFunc(v.Hosts, func(e openapi.VolumeHost) bool { return e.Socket == socket })
		if renamed && suspected && listed {
			continue
		}
		l, err := Acquire(socket, true)
		switch {
		case err != nil: // a gateway runs there
		case l.last.VolumeID == v.VolumeID && len(l.last.ForAnotherVolume().Clients) == 0 && (!renamed || l.last.WriterID == ""):
			_ = l.remove()
		default:
			_ = l.Release()
		}
	}
}
