package diskimage

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"math/bits"
)

// Claim returns how many bytes a raw disk has at least, according to the partition table or the file system with which it begins, and which
// that is. It returns 0 if the disk begins with neither.
func Claim(begin []byte) (size uint64, by string) {
	b := make([]byte, BeginSize)
	copy(b, begin)
	for _, sector := range []int{Sector, 4096} {
		if end, ok := gptEnd(b, sector); ok {
			return end, "partition table"
		}
	}
	if end := mbrEnd(b); end > 0 {
		return end, "partition table"
	}
	return fileSystemEnd(b), "file system"
}

// NeedsLargeSectors reports whether a raw disk has a partition table that is found only with
// sectors of 4096 bytes.
func NeedsLargeSectors(begin []byte) bool {
	return has(begin, 4096, "EFI PART") && !has(begin, Sector, "EFI PART")
}

// times saturates.
func times(a, b uint64) uint64 {
	if high, low := bits.Mul64(a, b); high == 0 {
		return low
	}
	return math.MaxUint64
}

// gptEnd returns the end of the last partition. Images are often cut there on purpose, without the table's second copy.
func gptEnd(b []byte, sector int) (end uint64, ok bool) {
	const entry = 128
	le, h := binary.LittleEndian, b[sector:]
	if !has(h, 0, "EFI PART") || le.Uint32(h[84:]) != entry {
		return 0, false
	}
	at, n := times(le.Uint64(h[72:]), uint64(sector)), uint64(le.Uint32(h[80:]))*entry
	if at > BeginSize || n > BeginSize-at || crc32.ChecksumIEEE(b[at:at+n]) != le.Uint32(h[88:]) {
		return 0, false
	}
	for p := b[at : at+n]; len(p) > 0; p = p[entry:] {
		if [16]byte(p) != [16]byte{} {
			end = max(end, times(le.Uint64(p[40:])+1, uint64(sector)))
		}
	}
	return end, true
}

func mbrEnd(b []byte) (end uint64) {
	const protective = 0xee
	if !has(b, 510, "\x55\xaa") {
		return 0
	}
	for p := b[446:510]; len(p) > 0; p = p[16:] {
		if p[0]&0x7f != 0 { // the boot code of a file system
			return 0
		}
		if p[4] != 0 && p[4] != protective {
			end = max(end, (uint64(binary.LittleEndian.Uint32(p[8:]))+uint64(binary.LittleEndian.Uint32(p[12:])))*Sector)
		}
	}
	return end
}

func fileSystemEnd(b []byte) uint64 {
	le, ext := binary.LittleEndian, b[1024:]
	switch {
	case has(b, 0, "XFSB"):
		return times(binary.BigEndian.Uint64(b[8:]), uint64(binary.BigEndian.Uint32(b[4:])))
	case has(b, 3, "NTFS    "):
		return times(le.Uint64(b[40:]), uint64(le.Uint16(b[11:])))
	case has(b, 54, "FAT1"), has(b, 82, "FAT32   "):
		return times(max(uint64(le.Uint16(b[19:])), uint64(le.Uint32(b[32:]))), uint64(le.Uint16(b[11:])))
	case has(b, 0, "hsqs"):
		return le.Uint64(b[40:])
	case has(ext, 56, "\x53\xef") && le.Uint32(ext[24:]) <= 6:
		return times(uint64(le.Uint32(ext[0x150:]))<<32|uint64(le.Uint32(ext[4:])), 1024<<le.Uint32(ext[24:]))
	case has(b, 32<<10, "\x01CD001"):
		return times(uint64(le.Uint32(b[32<<10+80:])), uint64(le.Uint16(b[32<<10+128:])))
	case has(b, 64<<10+64, "_BHRfS_M"):
		return le.Uint64(b[64<<10+0xd1:]) // of this device
	}
	return 0
}
