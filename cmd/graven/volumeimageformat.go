package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/nbd"
)

// beginSize is how many bytes tell what a file is.
const beginSize = 16

// packed are programs that compress files, by how these begin; read-only.
var packed = []struct{ begin, program string }{
	{"\x1f\x8b", "gzip"},
	{"\xfd7zXZ\x00", "xz"},
	{"\x28\xb5\x2f\xfd", "zstd"},
	{"BZh", "bzip2"},
	{"\x04\x22\x4d\x18", "lz4"},
}

// formats are kinds of disk images that need qemu-img, by how they begin; read-only.
var formats = []struct{ begin, what string }{
	{"QFI\xfb", "qcow2 image"},
	{"KDMV", "VMDK image"},
	{"# Disk Descripto", "VMDK image"},
	{"vhdxfile", "VHDX image"},
	{"conectix", "VHD image"},
	{"<<< ", "VDI image"},
}

// recognize finds out the format of an image that is no diff.
func (im *image) recognize(ctx context.Context, begin []byte) error {
	for _, p := range packed {
		if bytes.HasPrefix(begin, []byte(p.begin)) {
			return withHint(fmt.Errorf("%s is compressed by %s", im.name, p.program), "%s -dc FILE | %s", p.program, im.pipe)
		}
	}
	if bytes.HasPrefix(begin, []byte("rbd diff ")) || bytes.HasPrefix(begin, []byte("rbd image ")) {
		return withHint(fmt.Errorf("%s has a format of rbd that can't be read: %q", im.name, bytes.TrimSpace(begin[:min(len(begin), 12)])),
			"write it with `rbd export-diff`, or with `rbd export` and without --export-format")
	}
	if bytes.HasPrefix(begin, []byte("LUKS\xba\xbe")) {
		return nil // a disk that its guest encrypts is copied as it is; qemu-img would ask for the key
	}
	program, missing := exec.LookPath("qemu-img")
	if missing == nil && im.path != "" && im.file != nil {
		return im.askQemuImg(ctx, program)
	}
	for _, f := range formats {
		switch {
		case !bytes.HasPrefix(begin, []byte(f.begin)):
		case im.path == "" || im.file == nil:
			return withHint(fmt.Errorf("%s is a %s", im.name, f.what), "only raw images can be piped: name the file itself")
		default:
			return withHint(fmt.Errorf("%s is a %s, which needs qemu-img", im.name, f.what), "install qemu-img, such as with `apt-get install qemu-utils`")
		}
	}
	return nil
}

// qemuInfo is what qemu-img says of an image.
type qemuInfo struct {
	Format   string `json:"format"`
	Size     int64  `json:"virtual-size"`
	Backing  string `json:"backing-filename"`
	Specific struct {
		Data struct {
			DataFile string `json:"data-file"`
			Extents  []struct {
				File string `json:"filename"`
			} `json:"extents"`
		} `json:"data"`
	} `json:"format-specific"`
}

// other returns another file that the image needs, or "".
func (i *qemuInfo) other(path string) string {
	for _, e := range i.Specific.Data.Extents {
		if e.File != path {
			return e.File
		}
	}
	return i.Backing + i.Specific.Data.DataFile
}

// askQemuImg takes the format and the size from qemu-img. An image that refers to other files is refused: whoever has made it could name any
// file of this host.
func (im *image) askQemuImg(ctx context.Context, program string) error {
	cmd := exec.CommandContext(ctx, program, "info", "--output=json", "--force-share", im.path)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("%s is no disk image that qemu-img can read: %s", im.name, bytes.TrimSpace(errs.Bytes()))
	}
	var info qemuInfo
	if err := json.Unmarshal(out, &info); err != nil {
		return fmt.Errorf("%s: qemu-img says %.200q: %w", im.name, out, err)
	}
	if other := info.other(im.path); other != "" {
		return im.needs(other)
	}
	if info.Format != formatRaw {
		im.format, im.size = info.Format, size(info.Size)
		return im.checkWhole(ctx, program)
	}
	return nil
}

// needs returns the error for an image that refers to another file.
func (im *image) needs(other string) error {
	path := other
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(im.path), path)
	}
	text := fmt.Sprintf("image %s needs another file, %s", im.name, other)
	hint := fmt.Sprintf("if you trust both, make one of them: qemu-img convert -O qcow2 %s whole.qcow2", shellWord(im.name))
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) && !strings.Contains(other, ":") { // else it may be an address
		text, hint = text+", which does not exist", "put that file there first; then, "+hint
	}
	return withHint(errors.New(text), "%s", hint)
}

// checkWhole returns an error for an image that was cut off: qemu-img convert would read what is missing as zeroes.
func (im *image) checkWhole(ctx context.Context, program string) error {
	err := exec.CommandContext(ctx, program, "check", "--force-share", "-f", im.format, im.path).Run()
	exit := (*exec.ExitError)(nil)
	if errors.As(err, &exit) && (exit.ExitCode() == 1 || exit.ExitCode() == 2) { // 3: it only has unused space; 63: the format has no check
		err = withHint(fmt.Errorf("%s is damaged, or was cut off", im.name), "`qemu-img check %s` says where", shellWord(im.name))
		return cmp.Or(context.Cause(ctx), err)
	}
	return context.Cause(ctx)
}

// convert copies an image to an empty disk by qemu-img, which gets a socket of its own.
func (im *image) convert(ctx context.Context, to *volume.Volume) error {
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
