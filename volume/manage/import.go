package manage

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/backup"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

// Image is a file that is copied to a disk: an export, a raw image, or with qemu-img installed a
// qcow2, VMDK or other image.
type Image struct {
	// Path names a file or a device. Without Path, the image is read from Reader, and must be raw or
	// an export. Name is what messages call the Reader.
	Path   string
	Reader io.Reader
	Name   string
	// Format is raw, diff for an export, or a name of qemu-img. Without it, the format is detected
	// from the contents: set it if a guest could have written the beginning of the file.
	Format string
	// NoSpaceCheck copies the image even if the store seems to have no room for it.
	NoSpaceCheck bool

	from, to backup.Position // of a restore's step
}

// open opens the image. pipe is the command that reads an image from a pipe, for hints.
func (im *Image) open(ctx context.Context, c *gateway.Cluster, pipe string) (*image.Image, error) {
	switch {
	case im.Format != "" && !slices.Contains(image.Formats(), im.Format):
		return nil, fault.Invalidf("--format is %q: must be one of %s", im.Format, strings.Join(image.Formats(), ", "))
	case im.Path == "" && im.Reader == nil:
		return nil, fault.Invalidf("the image has neither a path nor a reader")
	}
	from := image.Source{Path: im.Path, Reader: im.Reader, Name: cmp.Or(im.Name, "the input"), Format: im.Format, Pipe: pipe}
	if u, ok := im.Reader.(*upload); ok {
		from.Length, from.Pipe = uint64(u.length), "curl -T - URL"
	}
	return image.Open(ctx, from, c.Feedback)
}

// ImportOptions configure [Manager.Import].
type ImportOptions struct {
	// Replace allows an image or a full export to replace the disk's data, and a smaller full export
	// to shrink the disk.
	Replace bool
	// Confirm, unless nil, is called without Replace if the disk has data. Its error ends the operation.
	Confirm func(ctx context.Context, volume string, usedBytes int64) error
	// Rollback first rolls the disk back to the base snapshot of an increment, if the disk has changed since.
	Rollback bool
	// OwnBase allows a base snapshot that was taken here, and not imported.
	OwnBase bool
}

// ImportResult is the result of [Manager.Import].
type ImportResult struct {
	Result
	Snapshot string // that an export names; "" for an image
	Format   string
	Size     int64 // of the image's disk
	Changed  bool  // false if the disk equalled the volume's snapshot of the export already
}

// Import copies an image to an idle volume, or applies an incremental export. Until the import has
// ended, the volume is not served: repeat an import that was interrupted, or roll the volume back.
//
// Success means that the disk equals the file. If the volume has the export's snapshot and later
// writes, that needs o.Replace or o.Rollback; otherwise the error is ErrLosesData.
func (m *Manager) Import(ctx context.Context, name string, from Image, o ImportOptions) (_ *ImportResult, err error) {
	defer classify(ctx, &err)
	c, err := findTarget(ctx, m.begin(), name)
	if err != nil {
		return nil, err
	}
	c.rewrites = true
	if err := c.MayRewrite(&c.volume, ""); err != nil {
		return nil, err
	}
	im, err := from.open(ctx, c.Cluster, "graven volume import "+name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = im.Close() }() // it was only read
	i := importer{target: c, image: im, o: o, noRoomCheck: from.NoSpaceCheck, from: from.from, to: from.to}
	i.upload, _ = from.Reader.(*upload)
	if err := i.steps(ctx); err != nil {
		return nil, i.failed(ctx, err)
	}
	warnOfBlockSize(c.Cluster, &c.volume, im)
	return &ImportResult{c.result(), im.Header().To, im.Format, int64(im.DiskSize()), !i.unchanged}, nil
}

// warnOfBlockSize warns if a volume has another block size than the disk that was copied to it.
func warnOfBlockSize(c *gateway.Cluster, v *openapi.Volume, im *image.Image) {
	if im.BlockSize != 0 && v.BlockSizeBytes != 0 && im.BlockSize != v.BlockSizeBytes {
		c.Feedback.Warnf("%s is of a disk with blocks of %d bytes, and volume %s has %d. Before you attach it, run `graven volume set %[3]s --block-size %[2]d`.",
			im.Name, im.BlockSize, v.Name, v.BlockSizeBytes)
	}
}
