package socket

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/gravenio/graven/volume/gateway/serving"
)

// maxLockFile is how much of a socket's lock file is read.
const maxLockFile = 4 << 10

// Record is what a gateway stores in the lock file, for the next gateway and for commands.
type Record struct {
	VolumeID string `json:"volume_id,omitempty"`
	WriterID string `json:"writer_id,omitempty"`
	PID      int    `json:"pid"`
	Gone     bool   `json:"gone,omitempty"`      // the last gateway has not found the volume
	MemoryID uint32 `json:"memory_id,omitempty"` // differs from the ID of any record that was lost
	// BlockSize is the volume's logical block size; 0 if it is not known yet.
	BlockSize int32 `json:"block_size_bytes,omitempty"`
	// ServesOnly says that the gateway's process does not use the disk itself, except as an NBD client.
	ServesOnly bool `json:"serves_only,omitempty"`
	// Proxied says that the clients in Memory have used the volume through the agents' proxies.
	Proxied bool `json:"bridged,omitempty"`
	serving.Memory
}

// ReadRecord reads the record of the last gateway on a socket. The path may come from another host, and name any local file.
func ReadRecord(socket string) (r Record, err error) {
	file, err := os.OpenFile(socket+".lock", os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return r, err
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		return r, errors.Join(fs.ErrInvalid, err)
	}
	text, err := io.ReadAll(io.LimitReader(file, maxLockFile))
	if err != nil || len(text) == 0 {
		return r, err
	}
	return r, json.Unmarshal(text, &r)
}

// ServesAnother reports whether the lock file of a socket says that it is not for this volume. A volume in another cluster can have the same name.
func ServesAnother(socket, volumeID string) bool {
	text, err := os.ReadFile(socket + ".lock")
	if err != nil { // a socket that is forwarded from another host has none
		return false
	}
	var r Record
	return json.Unmarshal(text, &r) != nil || r.VolumeID != volumeID
}

// NoteGone tells a disk of the kernel, which would wait indefinitely, that the volume on a socket no longer exists.
func NoteGone(socket string) error {
	if _, err := os.Stat(socket + ".lock"); err != nil {
		return nil //nolint:nilerr // nothing was served there
	}
	l, err := Acquire(socket, false)
	if err != nil {
		return nil //nolint:nilerr // another volume is served there
	}
	return errors.Join(l.Update(l.last.VolumeID, func(r *Record) { r.Gone = true }), l.Release())
}
