package image

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/manage/internal/diskimage"
)

// Formats returns the formats that a user can name.
func Formats() []string {
	return []string{FormatRaw, FormatDiff, "qcow2", "vmdk", "vhdx", "vpc", "vdi", "qcow", "qed", "parallels", "dmg", "bochs", "cloop"}
}

const orRaw = "if it really is a whole raw disk, add --format raw"

// recognize detects the format of an image that is not an export, unless the user has named the format.
func (im *Image) recognize(ctx context.Context, begin []byte, named string) error {
	kind := diskimage.Identify(begin, int64(im.Size))
	if kind.Format == FormatRaw && im.file != nil {
		last := make([]byte, diskimage.Sector)
		if _, err := im.file.ReadAt(last, int64(im.Size)-diskimage.Sector); err != nil {
			return fmt.Errorf("read %s: %w", im.Name, err)
		}
		im.end = diskimage.IdentifyEnd(last, int64(im.Size))
		kind = im.end
	}
	_, missing := exec.LookPath("qemu-img")
	switch im.Format = cmp.Or(named, kind.Format); {
	case kind.Format == "":
		return im.noDisk(kind)
	case im.Format == FormatRaw:
		im.begin, im.Size = slices.Clone(begin), im.Size-kind.Footer
		if im.stream != nil && im.Size%BlockSize == diskimage.Sector { // a footer would decide the disk's size
			im.Size = 0
		}
		return im.WantWhole()
	case im.Format != kind.Format && im.Format != "vpc": // which may be a raw disk with a footer
		return fmt.Errorf("--format is %s, and %s is %s", named, im.Name, kind.What)
	case im.path == "" || im.file == nil:
		return fault.WithHint(fmt.Errorf("%s is %s", im.Name, kind.What), "only raw images and exports can be piped: name the file itself; %s", orRaw)
	case missing != nil:
		return fault.WithHint(fmt.Errorf("%s is %s, which needs qemu-img", im.Name, kind.What), "install qemu-img, such as with `apt-get install qemu-utils`")
	}
	return im.probe(ctx, named != "")
}

// noDisk returns the error for a file that is no disk image.
func (im *Image) noDisk(kind diskimage.Kind) error {
	if kind.Filter != "" { // a pipe does not tell whether the file was cut off
		return fault.WithHint(fmt.Errorf("%s is %s", im.Name, kind.What), "%[1]s -t FILE && %[1]s -dc FILE | %s", kind.Filter, im.pipe)
	}
	return fault.WithHint(fmt.Errorf("%s is %s, and no disk image", im.Name, kind.What), "%s", strings.TrimPrefix(kind.Remedy+"; "+orRaw, "; "))
}

// WantWhole returns an error if a raw image, now that its size is known, is something else, or shorter than it says itself.
func (im *Image) WantWhole() error {
	if im.begin == nil || im.Size == 0 {
		return nil
	}
	if kind := diskimage.Identify(im.begin, int64(im.Size)); kind.Format == "" {
		return im.noDisk(kind)
	}
	if im.end.What != "" && im.end.Format != FormatRaw {
		return im.noDisk(im.end)
	}
	if claim, by := diskimage.Claim(im.begin); claim > im.Size {
		return fault.WithHint(fmt.Errorf("%s was cut off, or is the first of several parts: it has %s, and its %s needs %s", im.Name, words.Size(im.Size), by, words.Size(claim)),
			"get the whole image, or join the parts with cat; %s", orRaw)
	}
	return nil
}
