package image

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
	"strings"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/gateway/socket"
	"github.com/gravenio/graven/volume/manage/internal/diskimage"
)

// probe takes the size from qemu-img, and has it check the image.
func (im *Image) probe(ctx context.Context, named bool) error {
	facts, err := diskimage.Probe(ctx, im.path, im.Format, int64(im.Size), format.MaxSize)
	if other, ok := errors.AsType[*diskimage.NeedsError](err); ok {
		return im.needs(other.File)
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, diskimage.ErrDamaged):
		return fault.WithHint(fault.Mark(fmt.Errorf("%s is damaged, or was cut off", im.Name), ErrDamaged), "compare its size with the original's, and run `qemu-img check %s`; %s", words.Shell(im.Name), orRaw)
	case err != nil:
		return fault.WithHint(fmt.Errorf("%s begins as a %s image, and %w", im.Name, im.Format, err), "%s", orRaw)
	case facts.Size > format.MaxSize:
		return fmt.Errorf("%s is of a disk of %d bytes, and volumes have up to %s", im.Name, facts.Size, words.FlagSize(format.MaxSize))
	case facts.Surplus && !named:
		return fault.WithHint(fmt.Errorf("%s has %s, and begins with a %s image that needs less, of a disk of %s", im.Name, words.Size(im.Size), im.Format, words.Size(facts.Size)),
			"add --format raw to take the whole file as the disk, or --format %s to take that image", im.Format)
	}
	im.Size, im.Data = uint64(facts.Size), uint64(facts.Data)
	return nil
}

// needs returns the error for an image that refers to another file.
func (im *Image) needs(other string) error {
	path := other
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(im.path), path)
	}
	text := fmt.Sprintf("image %s needs another file, %s", im.Name, other)
	hint := fmt.Sprintf("if you trust both, merge them: qemu-img convert -O qcow2 %s whole.qcow2", words.Shell(im.Name))
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) && !strings.Contains(other, ":") { // else it may be an address
		text, hint = text+", which does not exist", "put that file there first; then, "+hint
	}
	return fault.WithHint(errors.New(text), "%s", hint)
}

// convert copies an image to an empty disk by qemu-img, which gets a socket of its own.
func (im *Image) convert(ctx context.Context, to nbd.Disk) error {
	dir, err := os.MkdirTemp("", "graven-import-") // only this user can open it
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	e := socket.Export{Volume: "disk", Socket: filepath.Join(dir, "nbd")}
	ln, err := net.Listen("unix", e.Socket)
	if err != nil {
		return err
	}
	serving, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		ended <- nbd.Serve(serving, ln, to, nbd.Options{Name: e.Volume, Code: gateway.NBDCode, Logger: slog.New(slog.DiscardHandler)})
	}()
	args := append([]string{"convert", "-n", "--target-is-zero", "-W", "-m", "16", "-O", "raw"}, diskimage.Arguments(im.path, im.Format)...)
	out, err := exec.CommandContext(ctx, "qemu-img", append(args, e.URI())...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("qemu-img convert: %w: %s", err, bytes.TrimSpace(out))
	}
	stop()
	return cmp.Or(context.Cause(ctx), err, <-ended)
}
