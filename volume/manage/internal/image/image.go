package image

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/diskimage"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// The formats that need no qemu-img.
const (
	FormatDiff = "diff"
	FormatRaw  = "raw"
)

// Source says where an image is read from.
type Source struct {
	Path   string    // of a file, or ""
	Reader io.Reader // without a path
	Name   string    // of Reader, for messages
	Format string    // "" to detect the format
	Pipe   string    // the command that reads the image from a pipe, for hints
	Length uint64    // how many bytes Reader has; 0 if that is not known
}

// The kinds of errors for an image that can't be used.
var (
	// ErrNoDisk means that a file is neither a whole image nor an export.
	ErrNoDisk = errors.New("it is no disk image")
	// ErrDamaged means that qemu-img has found an image to be damaged.
	ErrDamaged = diskimage.ErrDamaged
	// ErrTooLarge means that an image is larger than the volume may be.
	ErrTooLarge = errors.New("the image is too large")
)

// Image is a file with which a disk is filled: a disk image or an export.
type Image struct {
	Name   string          // for messages
	Format string          // FormatDiff, or as qemu-img calls it
	Size   uint64          // of the disk; 0 if it is not known before the end
	Data   uint64          // how many bytes of data the image has at most; 0 if that is not known
	Diff   *rbddiff.Reader // of an export, or nil
	Check  *rbddiff.Check  // of a checked export, once the export was read to its end

	// BlockSize is the logical block size that the disk had, or 0. It may be unknown before CopyTo.
	BlockSize int32

	path  string // absolute; "" without a path
	in    io.Reader
	file  *os.File // in, if its holes and its end are known; else nil
	close func() error
	pipe  string
	begin []byte // of an image that was detected as raw, until it is known to be whole

	stream *stream        // nil with a file
	end    diskimage.Kind // what the last sector of a raw image says, once that is known
}

// Open opens an image, detects its format, and checks all that can be checked before it is copied.
func Open(ctx context.Context, from Source, sink *feedback.Sink) (*Image, error) {
	im := &Image{Name: from.Name, Format: FormatRaw, Size: from.Length, in: from.Reader, pipe: from.Pipe, close: func() error { return nil }}
	if from.Path != "" {
		if err := im.open(ctx, from.Path); err != nil {
			return nil, err
		}
	}
	stop := sink.TrackText(feedback.Inspect, "checking "+im.Name)
	err := im.inspect(ctx, from.Format)
	if stop(); err != nil {
		return nil, fault.Mark(errors.Join(err, im.Close()), ErrNoDisk)
	}
	if from.Name != Backup {
		sink.Detailf("Reading %s as %s.", im.Name, im.found())
	}
	return im, nil
}

// Close closes the file that Open has opened.
func (im *Image) Close() error { return im.close() }

// IsStream reports whether the image can be read only once, so that its checks end only with the copy.
func (im *Image) IsStream() bool { return im.stream != nil }

// HasPartialSector reports whether an image that was detected as raw ends within a sector.
func (im *Image) HasPartialSector() bool { return im.begin != nil && im.Size%diskimage.Sector != 0 }

func (im *Image) open(ctx context.Context, path string) (err error) {
	if im.path, err = filepath.Abs(path); err != nil { // else qemu-img would take "nbd:x" for an address
		return err
	}
	f, err := wait.Unless(ctx, func() (*os.File, error) { return os.Open(im.path) }) // a named pipe waits for its writer
	if errors.Is(err, fs.ErrNotExist) && strings.Contains(path, "://") {
		return fault.WithHint(fmt.Errorf("%s is a URL, and images are read from files and pipes", path), "download it first: curl -fLO %s", words.Shell(path))
	}
	if err == nil {
		im.Name, im.in, im.close = path, f, f.Close
	}
	return err
}

// found describes the image for the user.
func (im *Image) found() string {
	what := "a " + im.Format + " image"
	if im.Diff != nil {
		what = "an export"
	} else if im.end.Footer > 0 {
		what = im.end.What
	}
	if im.Size == 0 {
		return what
	}
	return what + " of a disk of " + words.Size(im.Size)
}

func (im *Image) inspect(ctx context.Context, named string) error {
	if f, ok := im.in.(*os.File); ok {
		if err := im.inspectFile(ctx, f); err != nil {
			return err
		}
	}
	if im.file == nil {
		im.stream = &stream{in: im.in}
		im.in = im.stream
	}
	in := bufio.NewReaderSize(im.in, chunk)
	begin, err := in.Peek(len(rbddiff.Magic))
	if named == FormatDiff || named == "" && string(begin) == rbddiff.Magic {
		return im.openDiff(ctx, in)
	}
	if err == nil {
		begin, err = in.Peek(diskimage.BeginSize)
	}
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return fmt.Errorf("read %s: %w", im.Name, err)
	case len(begin) == 0:
		return fmt.Errorf("read %s: it is empty", im.Name)
	case named != FormatRaw:
		if err := im.recognize(ctx, begin, named); err != nil {
			return err
		}
	}
	return im.rewind(in)
}

func (im *Image) inspectFile(ctx context.Context, f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.IsDir() {
		return fault.Invalidf("%s is a folder: name a file", im.Name)
	}
	if im.measure(f); im.file == nil {
		im.in = wait.Reader(ctx, f)
		return nil
	}
	im.Data = im.Size
	if st, ok := info.Sys().(*syscall.Stat_t); ok && info.Mode().IsRegular() {
		im.Data = min(im.Data, uint64(st.Blocks)*512)
	}
	if err := diskimage.Lock(f); err != nil {
		return fault.WithHint(fmt.Errorf("%s is in use: %w", im.Name, err), "stop the guest that has it, or import a copy from a snapshot")
	}
	return nil
}

// measure finds out the size of a file or a device that is read from its beginning.
func (im *Image) measure(f *os.File) {
	if at, err := f.Seek(0, io.SeekCurrent); err != nil || at != 0 {
		return
	}
	end, err := f.Seek(0, io.SeekEnd)
	if _, serr := f.Seek(0, io.SeekStart); err == nil && serr == nil && end > 0 { // files in /proc have no size
		im.file, im.Size = f, uint64(end)
	}
}

// rewind returns to the beginning of the image, of which in has buffered a part.
func (im *Image) rewind(in io.Reader) error {
	if im.file == nil {
		im.in = in
		return nil
	}
	_, err := im.file.Seek(0, io.SeekStart)
	return err
}

func (im *Image) openDiff(ctx context.Context, in io.Reader) error {
	d, err := rbddiff.NewReader(in)
	if err != nil {
		return fmt.Errorf("read %s: %w", im.Name, err)
	}
	if d.Header().Size > format.MaxSize || d.Header().Size == 0 {
		err := fmt.Errorf("%s is of a disk of %d bytes, and volumes have up to %s", im.Name, d.Header().Size, words.FlagSize(format.MaxSize))
		if d.Header().Size > 0 {
			err = fault.Mark(err, ErrTooLarge)
		}
		return err
	}
	length := int64(im.Size)
	im.Format, im.Diff, im.Size = FormatDiff, d, d.Header().Size
	if im.Data = uint64(length); im.file == nil {
		return nil
	}
	if d, err = rbddiff.NewReader(io.NewSectionReader(im.file, 0, length)); err == nil {
		err = eachChange(d, func(rbddiff.Part, []byte) error { return context.Cause(ctx) })
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", im.Name, err)
	}
	im.Check, im.BlockSize = d.Check(), d.BlockSize()
	return nil
}

// Header returns the header of an export, and the zero value for a disk image.
func (im *Image) Header() rbddiff.Header {
	if im.Diff == nil {
		return rbddiff.Header{}
	}
	return im.Diff.Header()
}

// DiskSize returns the size that a disk must have for the image: a multiple of 4 KiB, or 0 if it is not known before the end.
func (im *Image) DiskSize() uint64 { return roundUp(im.Size) }

// Backup is the name of a backup as a source. Users don't choose its format, so they are not told of it.
const Backup = "the backup"
