package diskimage

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
)

// ErrDamaged means that an image is damaged, or was cut off. qemu-img would read what is missing as zeroes.
var ErrDamaged = errors.New("it is damaged, or was cut off")

// NeedsError means that an image refers to another file. Whoever has made it could name any file of this host.
type NeedsError struct{ File string }

// Error implements error.
func (e *NeedsError) Error() string { return "it needs another file, " + e.File }

// Facts is what qemu-img says of an image.
type Facts struct {
	Size int64 // of the disk
	Data int64 // how many bytes of the disk may be other than zeroes
	// Surplus says that the file has a size that disks have, and much more than the image needs: it may be a raw disk whose guest has stored an image.
	Surplus bool
}

// Probe reads all tables of an image in a format of qemu-img. The file has an absolute path, and size bytes. Of a
// disk with more than maxDisk bytes, Probe returns only the size, because its tables can take minutes.
func Probe(ctx context.Context, path, format string, size, maxDisk int64) (Facts, error) {
	p := probe{path: path, format: format}
	for _, step := range []func(context.Context) error{p.info, p.check, p.extents} {
		if err := step(ctx); err != nil {
			return Facts{}, cmp.Or(context.Cause(ctx), err)
		}
		if p.Size > maxDisk {
			return Facts{Size: p.Size}, nil
		}
	}
	if p.last > size { // `qemu-img check` passes a qcow2 image that ends within its last cluster
		return Facts{}, ErrDamaged
	}
	if format == "vhdx" { // qemu-img calls all its blocks data
		p.Data = min(p.Data, size)
		p.end = p.Size + vhdxTables
	}
	end := cmp.Or(p.end, p.Data+p.Size/256+tables)
	p.Surplus = size > end+maxCluster || size > end && size > p.Size
	p.Surplus = p.Surplus && (size%(1<<20) == 0 || size > p.Size+p.Size/8+tables)
	return p.Facts, nil
}

// Bytes that a file needs besides the disk's data.
const (
	tables     = 4 << 20
	vhdxTables = 64 << 20
	maxCluster = 2 << 20
)

type probe struct {
	Facts
	path, format string
	end          int64 // of the image in the file; 0 if qemu-img does not say
	last         int64 // the end of the last data in the file
}

// Arguments returns the arguments that name an image for qemu-img.
func Arguments(path, format string) []string {
	if format == "vpc" { // for most creators, qemu-img would round the size down to the disk's geometry
		return []string{"--image-opts", "driver=vpc,force_size_calc=current_size,file.filename=" + strings.ReplaceAll(path, ",", ",,")}
	}
	return []string{"-f", format, path}
}

// ask runs qemu-img, and decodes its answer.
func (p *probe) ask(ctx context.Context, command string, answer any) error {
	cmd := exec.CommandContext(ctx, "qemu-img", append([]string{command, "--output=json"}, Arguments(p.path, p.format)...)...)
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.Output()
	if jerr := json.Unmarshal(out, answer); err == nil && jerr != nil {
		return fmt.Errorf("qemu-img says %.200q: %w", out, jerr)
	}
	if err != nil {
		return fmt.Errorf("qemu-img can't read it (%w): %s", err, bytes.Join(bytes.Fields(said.Bytes()), []byte(" ")))
	}
	return nil
}

func (p *probe) info(ctx context.Context) error {
	var info struct {
		Size      int64  `json:"virtual-size"`
		Backing   string `json:"backing-filename"`
		Encrypted bool   `json:"encrypted"`
		Specific  struct {
			Data struct {
				DataFile string `json:"data-file"`
				Extents  []struct {
					File string `json:"filename"`
				} `json:"extents"`
			} `json:"data"`
		} `json:"format-specific"`
	}
	if err := p.ask(ctx, "info", &info); err != nil {
		return err
	}
	other := cmp.Or(info.Backing, info.Specific.Data.DataFile)
	for _, e := range info.Specific.Data.Extents {
		if e.File != p.path {
			other = cmp.Or(other, e.File)
		}
	}
	switch p.Size = info.Size; {
	case other != "":
		return &NeedsError{other}
	case info.Encrypted:
		return errors.New("it is encrypted: decrypt it with `qemu-img convert` first")
	case info.Size == 0:
		return errors.New("its disk has no bytes")
	}
	return nil
}

func (p *probe) check(ctx context.Context) error {
	var found struct {
		End int64 `json:"image-end-offset"`
	}
	err := p.ask(ctx, "check", &found)
	p.end = found.End
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		switch exit.ExitCode() {
		case 1, 2:
			return ErrDamaged
		case 3, 63: // it only has unused space; the format has no check
			return nil
		}
	}
	return err
}

func (p *probe) extents(ctx context.Context) error {
	var all []struct {
		Length, Offset int64
		Data, Zero     bool
	}
	err := p.ask(ctx, "map", &all)
	for _, e := range all {
		if e.Data && !e.Zero {
			p.Data += e.Length
		}
		if e.Data && e.Offset > 0 {
			p.last = max(p.last, e.Offset+e.Length)
		}
	}
	return err
}
