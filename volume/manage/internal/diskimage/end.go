package diskimage

import (
	"bytes"
	"encoding/binary"
)

// IdentifyEnd tells by its last sector what a file is that begins as a raw disk.
func IdentifyEnd(end []byte, size int64) Kind {
	const fixed = "\x00\x00\x00\x02"
	switch {
	case has(end, 0, "koly\x00\x00\x00\x04"):
		return image(0, "", "DMG", "dmg").Kind
	case bytes.Contains(end, []byte(exportTrailer)) && (size%Sector != 0 || has(end, Sector-trailerSize, exportTrailer)):
		return damagedExport()
	case len(end) < Sector || !has(end, 0, "conectix"):
		return raw()
	case has(end, 60, fixed) && binary.BigEndian.Uint64(end[48:]) == uint64(size-Sector):
		return Kind{What: "a fixed VHD image", Format: Raw, Footer: Sector}
	}
	return Kind{What: "a VHD image that is damaged, or has not the size that its footer names", Remedy: "compare it with the original"}
}
