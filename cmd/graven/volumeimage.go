package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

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
}

// openImage opens a file, or the standard input for "-", and finds out what it is. If it is known to be a raw image, nothing else is tried. pipe is
// the command that reads an image from a pipe, for messages.
func (a *app) openImage(ctx context.Context, path string, raw bool, pipe string) (*image, error) {
	im := &image{name: "the standard input", format: formatRaw, in: a.in, pipe: pipe, close: func() error { return nil }}
	if path != "-" {
		var err error
		if im.path, err = filepath.Abs(path); err != nil { // else qemu-img would take "nbd:x" for an address
			return nil, err
		}
		f, err := os.Open(im.path)
		if err != nil {
			return nil, err
		}
		im.name, im.in, im.close = path, f, f.Close
	} else if isTerminal(a.in) {
		return nil, usagef("the standard input is a terminal: name a FILE, or pipe an image to the command")
	}
	if err := im.inspect(ctx, raw); err != nil {
		return nil, errors.Join(err, im.close())
	}
	return im, nil
}

func (im *image) inspect(ctx context.Context, raw bool) error {
	if f, ok := im.in.(*os.File); ok {
		info, err := f.Stat()
		if err != nil {
			return err
		}
		if info.IsDir() {
			return usagef("%s is a folder: name a file", im.name)
		}
		im.measure(f)
		if im.file == nil {
			im.in = interruptible{ctx, f}
		}
	}
	in := bufio.NewReaderSize(im.in, imageStep)
	begin, err := in.Peek(beginSize)
	if len(begin) == 0 {
		if err == nil || errors.Is(err, io.EOF) {
			err = errors.New("it is empty")
		}
		return fmt.Errorf("read %s: %w", im.name, err)
	}
	if raw {
		return im.rewind(in)
	}
	if strings.HasPrefix(string(begin), rbddiff.Magic) {
		return im.openDiff(in)
	}
	if err := im.recognize(ctx, begin); err != nil {
		return err
	}
	return im.rewind(in)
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

func (im *image) openDiff(in io.Reader) error {
	d, err := rbddiff.NewReader(in)
	if err != nil {
		return fmt.Errorf("read %s: %w", im.name, err)
	}
	if d.Header().Size > format.MaxSize || d.Header().Size == 0 {
		return fmt.Errorf("%s is of a disk of %d bytes, and volumes have up to %s", im.name, d.Header().Size, largestDisk())
	}
	im.format, im.diff, im.size = formatDiff, d, size(d.Header().Size)
	return nil
}

// diskSize returns the size that a disk must have for the image: a multiple of 4 KiB, or 0 if it is not known before the end.
func (im *image) diskSize() uint64 { return roundUp(uint64(im.size)) }
