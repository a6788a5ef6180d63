package main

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

	"github.com/gravenio/graven/internal/diskimage"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/rbddiff"
)

// image is a file with which a disk is filled: a disk image, or what `volume export` has written.
type image struct {
	name   string // for messages
	path   string // absolute; "" for the standard input
	format string // formatDiff, or as qemu-img calls it
	size   size   // of the disk; 0 if it is not known before the end
	in     io.Reader
	file   *os.File        // in, if it has holes and an end that are known; else nil
	diff   *rbddiff.Reader // of a formatDiff
	close  func() error
	pipe   string // the command that reads the image from a pipe, for messages

	data  uint64         // how many bytes of data it has at most; 0 if that is not known before the end
	check *rbddiff.Check // of a checked export, once that was read to its end
	begin []byte         // of a raw image that the user has not named so, until it is known to be whole
}

// openImage opens a file, or the standard input for "-", finds out what it is, and checks all that can be checked of it. named is the value of --format.
// pipe is the command that reads an image from a pipe, for messages.
func (a *app) openImage(ctx context.Context, path, named, pipe string) (*image, error) {
	if err := oneOf("format", named, imageFormats...); err != nil {
		return nil, err
	}
	im := &image{name: "the standard input", format: formatRaw, in: a.in, pipe: pipe, close: func() error { return nil }}
	if path != "-" {
		if err := im.open(ctx, path); err != nil {
			return nil, err
		}
	} else if isTerminal(a.in) {
		return nil, usagef("the standard input is a terminal: name a FILE, or pipe an image to the command")
	}
	stop := a.showCopying(func() string { return "checking " + im.name })
	err := im.inspect(ctx, named)
	if stop(); err != nil {
		return nil, errors.Join(err, im.close())
	}
	if a.output != outputJSON { // there, an error is all that the standard error has
		note(a.err, "Reading %s as %s.", im.name, im.found())
	}
	return im, nil
}

func (im *image) open(ctx context.Context, path string) (err error) {
	if im.path, err = filepath.Abs(path); err != nil { // else qemu-img would take "nbd:x" for an address
		return err
	}
	f, err := unlessInterrupted(ctx, func() (*os.File, error) { return os.Open(im.path) }) // a named pipe waits for its writer
	if errors.Is(err, fs.ErrNotExist) && strings.Contains(path, "://") {
		return withHint(fmt.Errorf("%s is a URL, and images are read from files and pipes", path), "download it first: curl -fLO %s", shellWord(path))
	}
	if err == nil {
		im.name, im.in, im.close = path, f, f.Close
	}
	return err
}

// found says what the image is.
func (im *image) found() string {
	what := "a " + im.format + " image"
	if im.diff != nil {
		what = "an export"
	}
	if im.size == 0 {
		return what
	}
	return what + " of a disk of " + humanSize(im.size)
}

func (im *image) inspect(ctx context.Context, named string) error {
	if f, ok := im.in.(*os.File); ok {
		if err := im.inspectFile(ctx, f); err != nil {
			return err
		}
	}
	in := bufio.NewReaderSize(im.in, imageStep)
	begin, err := in.Peek(len(rbddiff.Magic))
	if named == formatDiff || named == "" && string(begin) == rbddiff.Magic {
		return im.openDiff(ctx, in)
	}
	if err == nil {
		begin, err = in.Peek(diskimage.BeginSize)
	}
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return fmt.Errorf("read %s: %w", im.name, err)
	case len(begin) == 0:
		return fmt.Errorf("read %s: it is empty", im.name)
	case named != formatRaw:
		if err := im.recognize(ctx, begin, named); err != nil {
			return err
		}
	}
	return im.rewind(in)
}

func (im *image) inspectFile(ctx context.Context, f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.IsDir() {
		return usagef("%s is a folder: name a file", im.name)
	}
	if im.measure(f); im.file == nil {
		im.in = interruptible{ctx, f}
		return nil
	}
	im.data = uint64(im.size)
	if st, ok := info.Sys().(*syscall.Stat_t); ok && info.Mode().IsRegular() {
		im.data = min(im.data, uint64(st.Blocks)*512)
	}
	if err := diskimage.Lock(f); err != nil {
		return withHint(fmt.Errorf("%s is in use: %w", im.name, err), "stop the guest that has it, or import a copy from a snapshot")
	}
	return nil
}

// measure finds out the size of a file or a device that is read from its beginning.
func (im *image) measure(f *os.File) {
	if at, err := f.Seek(0, io.SeekCurrent); err != nil || at != 0 {
		return
	}
	end, err := f.Seek(0, io.SeekEnd)
	if _, serr := f.Seek(0, io.SeekStart); err == nil && serr == nil && end > 0 { // files in /proc have no size
		im.file, im.size = f, size(end)
	}
}

// rewind makes the image be read from its beginning, of which in has a part.
func (im *image) rewind(in io.Reader) error {
	if im.file == nil {
		im.in = in
		return nil
	}
	_, err := im.file.Seek(0, io.SeekStart)
	return err
}

func (im *image) openDiff(ctx context.Context, in io.Reader) error {
	d, err := rbddiff.NewReader(in)
	if err != nil {
		return fmt.Errorf("read %s: %w", im.name, err)
	}
	if d.Header().Size > format.MaxSize || d.Header().Size == 0 {
		return fmt.Errorf("%s is of a disk of %d bytes, and volumes have up to %s", im.name, d.Header().Size, largestDisk())
	}
	length := int64(im.size)
	im.format, im.diff, im.size = formatDiff, d, size(d.Header().Size)
	if im.file == nil {
		return nil
	}
	if d, err = rbddiff.NewReader(io.NewSectionReader(im.file, 0, length)); err == nil {
		err = eachChange(d, func(rbddiff.Part, []byte) error { return context.Cause(ctx) })
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", im.name, err)
	}
	im.data, im.check = uint64(length), d.Check()
	return nil
}

// header is that of an export, and empty for an image.
func (im *image) header() rbddiff.Header {
	if im.diff == nil {
		return rbddiff.Header{}
	}
	return im.diff.Header()
}

// diskSize returns the size that a disk must have for the image: a multiple of 4 KiB, or 0 if it is not known before the end.
func (im *image) diskSize() uint64 { return roundUp(uint64(im.size)) }
