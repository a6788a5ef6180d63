package rbddiff

import (
	"fmt"
	"io"
	"strings"
)

// Magic is how a file begins.
const Magic = "rbd diff v1\n"

// Tags begin the records of a file.
const (
	tagFrom  = 'f'
	tagTo    = 't'
	tagSize  = 's'
	tagData  = 'w'
	tagZero  = 'z'
	tagEnd   = 'e'
	maxName  = 4096 // bytes of a snapshot's name
	partHead = 17   // bytes of a part before its data
)

// Header says what a file is about.
type Header struct {
	From string // the older snapshot, or "" if the file has all that the disk holds
	To   string // the snapshot, or ""
	Size uint64 // of the disk, in bytes
}

// Part is a range of the disk.
type Part struct {
	Off, Len uint64
	Zero     bool // it reads as zeroes; else its data follow
}

// Error says what is wrong with a file.
type Error struct {
	At   uint64 // byte of the file
	What string
}

// Error implements error.
func (e *Error) Error() string { return fmt.Sprintf("damaged at byte %d: %s", e.At, e.What) }

const endsWhere = "the file ends where "

// Is makes the error of a file that was cut off an [io.ErrUnexpectedEOF].
func (e *Error) Is(target error) bool {
	return target == io.ErrUnexpectedEOF && strings.HasPrefix(e.What, endsWhere)
}
