package socket

import (
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"os/user"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/fault"
)

// IsPrivate reports whether there is a socket at the path, and it was not shared.
func IsPrivate(socket string) bool {
	info, err := os.Lstat(socket)
	return err == nil && info.Mode() == os.ModeSocket|0o600 // an access control list shows in the bits of the group
}

// Share lets one more user open a socket, by an access control list: only root could give it away. "" adds no user.
func Share(socket, name string) error {
	if name == "" {
		return nil
	}
	id := name
	if u, err := user.Lookup(name); err == nil {
		id = u.Uid
	}
	uid, err := strconv.ParseUint(id, 10, 32)
	if err != nil {
		return fault.Invalidf("--socket-user is %q, and this host has no such user: name the user that runs QEMU", name)
	}
	const version, readWrite, nobody = 2, 6, math.MaxUint32
	const owner, namedUser, group, mask, others = 1, 2, 4, 16, 32
	list := binary.LittleEndian.AppendUint32(nil, version)
	for _, e := range [][3]uint32{{owner, readWrite, nobody}, {namedUser, readWrite, uint32(uid)}, {group, 0, nobody}, {mask, readWrite, nobody}, {others, 0, nobody}} {
		list = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(list, e[0]|e[1]<<16), e[2])
	}
	if err := unix.Lsetxattr(socket, "system.posix_acl_access", list, 0); err != nil {
		return fault.WithHint(fmt.Errorf("let user %s open %s: %w", name, socket, err), "put the socket on a file system with access control lists, such as /run")
	}
	return nil
}
