// Package image copies disks from and to files: raw images, exports in the format of
// `rbd export-diff`, and the formats that qemu-img reads.
//
// # What it promises
//
// [Open] checks all that can be checked before a disk is changed, and refuses archives, texts,
// truncated images, and images that name other files. A copy leaves zeroes out. [Export] writes the
// parts of a snapshot in ascending order.
//
// # What it assumes
//
// An image is not changed while it is read. qemu-img is installed if a format needs it.
//
// # Concurrency
//
// One goroutine uses an [Image]. A [Disk] and a [Snapshot] get many requests at a time.
//
// # On the medium
//
// Package volume/manage/internal/rbddiff describes exports.
package image
