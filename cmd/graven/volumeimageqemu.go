package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/nbd"
)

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
