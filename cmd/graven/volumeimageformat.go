package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/diskimage"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/nbd"
)

// imageFormats are the values of --format; read-only.
var imageFormats = []string{formatRaw, formatDiff, "qcow2", "vmdk", "vhdx", "vpc", "vdi", "qcow", "qed", "parallels", "dmg", "bochs", "cloop"}

const orRaw = "if it really is a whole raw disk, add --format raw"

// recognize finds out the format of an image that is no export, unless the user has named that.
func (im *image) recognize(ctx context.Context, begin []byte, named string) error {
	kind := diskimage.Identify(begin, int64(im.size))
	if kind.Format == formatRaw && im.file != nil {
		kind = diskimage.IdentifyEnd(im.file, int64(im.size))
	}
	_, missing := exec.LookPath("qemu-img")
	switch im.format = cmp.Or(named, kind.Format); {
	case kind.Format == "":
		return im.noDisk(kind)
	case im.format == formatRaw:
		im.begin = slices.Clone(begin)
		return im.wantWhole()
	case im.format != kind.Format && im.format != "vpc": // which may be a raw disk with a footer
		return fmt.Errorf("--format is %s, and %s is %s", named, im.name, kind.What)
	case im.path == "" || im.file == nil:
		return withHint(fmt.Errorf("%s is %s", im.name, kind.What), "only raw images and exports can be piped: name the file itself; %s", orRaw)
	case missing != nil:
		return withHint(fmt.Errorf("%s is %s, which needs qemu-img", im.name, kind.What), "install qemu-img, such as with `apt-get install qemu-utils`")
	}
	return im.probe(ctx, named != "")
}

// noDisk returns the error for a file that is no disk image.
func (im *image) noDisk(kind diskimage.Kind) error {
	if kind.Filter != "" { // a pipe does not tell whether the file was cut off
		return withHint(fmt.Errorf("%s is %s", im.name, kind.What), "%[1]s -t FILE && %[1]s -dc FILE | %s", kind.Filter, im.pipe)
	}
	return withHint(fmt.Errorf("%s is %s, and no disk image", im.name, kind.What), "%s", strings.TrimPrefix(kind.Remedy+"; "+orRaw, "; "))
}

// wantWhole returns an error if a raw image, now that its size is known, is a text, or shorter than it says itself.
func (im *image) wantWhole() error {
	if im.begin == nil || im.size == 0 {
		return nil
	}
	if kind := diskimage.Identify(im.begin, int64(im.size)); kind.Format == "" {
		return im.noDisk(kind)
	}
	if claim, by := diskimage.Claim(im.begin); claim > uint64(im.size) {
		return withHint(fmt.Errorf("%s was cut off, or is the first of several parts: it has %s, and its %s needs %s", im.name, humanSize(im.size), by, humanSize(claim)),
			"get the whole image, or join the parts with cat; %s", orRaw)
	}
	return nil
}

// probe takes the size from qemu-img, and has it check the image.
func (im *image) probe(ctx context.Context, named bool) error {
	facts, err := diskimage.Probe(ctx, im.path, im.format, int64(im.size))
	if other, ok := errors.AsType[*diskimage.NeedsError](err); ok {
		return im.needs(other.File)
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, diskimage.ErrDamaged):
		return withHint(fmt.Errorf("%s is damaged, or was cut off", im.name), "compare its size with the original's, and run `qemu-img check %s`; %s", shellWord(im.name), orRaw)
	case err != nil:
		return withHint(fmt.Errorf("%s begins as a %s image, and %w", im.name, im.format, err), "%s", orRaw)
	case facts.Size > format.MaxSize:
		return fmt.Errorf("%s is of a disk of %d bytes, and volumes have up to %s", im.name, facts.Size, largestDisk())
	case facts.Surplus && !named:
		return withHint(fmt.Errorf("%s has %s, and begins with a %s image that needs less, of a disk of %s", im.name, humanSize(im.size), im.format, humanSize(facts.Size)),
			"add --format raw to take the whole file as the disk, or --format %s to take that image", im.format)
	}
	im.size, im.data = size(facts.Size), uint64(facts.Data)
	return nil
}

// needs returns the error for an image that refers to another file.
func (im *image) needs(other string) error {
	path := other
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(im.path), path)
	}
	text := fmt.Sprintf("image %s needs another file, %s", im.name, other)
	hint := fmt.Sprintf("if you trust both, merge them: qemu-img convert -O qcow2 %s whole.qcow2", shellWord(im.name))
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) && !strings.Contains(other, ":") { // else it may be an address
		text, hint = text+", which does not exist", "put that file there first; then, "+hint
	}
	return withHint(errors.New(text), "%s", hint)
}

// convert copies an image to an empty disk by qemu-img, which gets a socket of its own.
func (im *image) convert(ctx context.Context, to nbd.Disk) error {
	dir, err := os.MkdirTemp("", "graven-import-") // only this user can open it
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	e := export{"disk", filepath.Join(dir, "nbd")}
	ln, err := net.Listen("unix", e.socket)
	if err != nil {
		return err
	}
	serving, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		ended <- nbd.Serve(serving, ln, to, nbd.Options{Name: e.volume, Code: nbdCode, Logger: slog.New(slog.DiscardHandler)})
	}()
	out, err := exec.CommandContext(ctx, "qemu-img", "convert", "-n", "--target-is-zero", "-W", "-m", "16",
		"-f", im.format, "-O", "raw", im.path, e.uri()).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("qemu-img convert: %w: %s", err, bytes.TrimSpace(out))
	}
	stop()
	return cmp.Or(context.Cause(ctx), err, <-ended)
}
