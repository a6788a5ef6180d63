package csi

import (
	"encoding/binary"
	"log/slog"
	"os/exec"
)

// addJournal gives a journal to an unmounted ext4 file system that was too small for one when the
// driver made it, and has grown since. A file system that is too full is used without a journal.
func addJournal(device string) {
	if !lacksJournal(device) {
		return
	}
	if out, err := exec.Command("tune2fs", "-O", "has_journal", device).CombinedOutput(); err != nil {
		slog.Warn("the file system has no journal; the next mount tries again to add one", "device", device, "err", err, "output", string(out))
	}
}

// lacksJournal reads the superblock. The driver's file systems have blocks of 4 KiB and reserve none;
// others may lack a journal on purpose.
func lacksJournal(device string) bool {
	const (
		superblock                             = 1024
		blocks, reserved, blockShift, features = 4, 8, 24, 92 // offsets in the superblock
		hasJournal                             = 4
		fewestBlocks                           = 2048 // for a journal
	)
	b, err := begin(device, 2*superblock)
	if err != nil || len(b) < 2*superblock {
		return false
	}
	field := func(at int) uint32 { return binary.LittleEndian.Uint32(b[superblock+at:]) }
	return field(features)&hasJournal == 0 && field(blocks) >= fewestBlocks && field(reserved) == 0 && field(blockShift) == 2
}
