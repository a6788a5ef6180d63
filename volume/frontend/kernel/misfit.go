package kernel

import (
	"encoding/binary"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// Misfit returns what the device has that Linux can't use with its logical block size, and the size that it needs; "" if there is no such thing.
func (r *Record) Misfit() (what string, needs int) {
	f, err := os.Open(r.Device)
	if err != nil {
		return "", 0
	}
	defer f.Close()
	var begin [2 * blockSize]byte
	_, _ = io.ReadFull(f, begin[:]) // the rest stays zero
	logical, err := unix.IoctlGetInt(int(f.Fd()), unix.BLKSSZGET)
	if err != nil {
		return "", 0
	}
	return misfit(&begin, logical)
}

func misfit(b *[2 * blockSize]byte, logical int) (what string, needs int) {
	const gpt, ext4Magic, ext4Block, xfsSector = "EFI PART", 1024 + 56, 1024 + 24, 102
	has := func(at int, magic string) bool { return string(b[at:at+len(magic)]) == magic }
	switch other := sector + blockSize - logical; {
	case has(logical, gpt):
	case has(other, gpt):
		return "a partition table", other
	case has(0, "XFSB") && int(binary.BigEndian.Uint16(b[xfsSector:])) < logical:
		return "XFS", sector
	case has(ext4Magic, "\x53\xef") && 1024<<min(binary.LittleEndian.Uint32(b[ext4Block:]), 6) < logical:
		return "ext4", sector
	}
	return "", 0
}
