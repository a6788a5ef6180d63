package socket

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/gravenio/graven/volume/frontend/kernel"
)

// maxSocketPath is how long the path of a unix socket can be.
const maxSocketPath = 107

// Default is where a volume is served if the user names no socket.
func Default(volume string) string {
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

// Path returns where a volume is served, if the user names a socket or "". graven-volume@.service names /run/graven-NAME/NAME.sock,
// which is too long if NAME has more than 44 bytes. In such a folder of its own, the volume's socket needs no name.
func Path(named, volume string) (string, error) {
	path, err := filepath.Abs(cmp.Or(named, Default(volume)))
	if err != nil {
		return "", fmt.Errorf("--socket: %w", err)
	}
	dir, file := filepath.Split(path)
	if len(path) > maxSocketPath && file == volume+".sock" && strings.HasSuffix(dir, volume+"/") {
		path = filepath.Join(dir, "volume.sock")
	}
	return path, nil
}

// OfUnit returns where graven-volume@.service serves a volume.
func OfUnit(volume string) string {
	path, _ := Path("/run/graven-"+volume+"/"+volume+".sock", volume) // only a relative path can fail
	return path
}

// IsNamedAfter reports whether a socket is named after a volume. With any other socket, the user may have mistyped the volume's name.
func IsNamedAfter(socket, volume string) bool {
	return filepath.Base(socket) == volume+".sock" || socket == OfUnit(volume)
}

// DiskOf returns the folder with the state of a volume that is attached to this host.
func DiskOf(volume string) kernel.Disk { return kernel.Disk("/run/graven/disks/" + volume) }
