package diskimage

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
)

const (
	// BeginSize is how many bytes at the beginning of a file tell what it is.
	BeginSize = 128 << 10
	// Sector is the unit of a disk's size.
	Sector = 512
	// Raw is the format of a file that has the bytes of the disk and nothing else.
	Raw = "raw"
)

// Kind is what a file is.
type Kind struct {
	What   string // such as "a tar archive"
	Format string // as qemu-img calls it; "" if the file is no disk
	Filter string // the program that decompresses it, or ""
	Remedy string // how to get a disk from it otherwise, or ""
	Footer uint64 // bytes at the end of a raw image that are no part of the disk
}

const (
	unpack  = "unpack it, and name the disk image in it"
	restore = "restore it to a raw image with the program that has made it"
	decrypt = "decrypt it first"
	whole   = "merge the parts or the chain into one image with the hypervisor's tools, or name the descriptor"
	fetch   = "check its source; `curl -f` fails instead of writing an error page"
)

type signature struct {
	at    int
	bytes string
	Kind
}

func compressed(begin, program string) signature {
	return signature{0, begin, Kind{What: "compressed by " + program, Filter: program}}
}

func image(at int, begin, what, format string) signature {
	return signature{at, begin, Kind{What: "a " + what + " image", Format: format}}
}

func other(at int, begin, what, remedy string) signature {
	return signature{at, begin, Kind{What: what, Remedy: remedy}}
}

// signatures is read-only.
var signatures = []signature{
	compressed("\x1f\x8b\x08", "gzip"),
	compressed("\x1f\x9d\x90", "gzip"), // by compress
	compressed("\xfd7zXZ\x00", "xz"),
	compressed("\x5d\x00\x00\x80\x00", "xz"), // its format lzma, at the usual level
	compressed("\x28\xb5\x2f\xfd", "zstd"),
	compressed("BZh", "bzip2"),
	compressed("\x04\x22\x4d\x18", "lz4"),
	compressed("\x02\x21\x4c\x18", "lz4"),
	compressed("LZIP", "lzip"),
	compressed("\x89LZO\x00", "lzop"),
	image(0, "QFI\xfb\x00\x00\x00\x01", "qcow", "qcow"),
	image(0, "QFI\xfb", "qcow2", "qcow2"),
	image(0, "QED\x00", "QED", "qed"),
	image(0, "KDMV", "VMDK", "vmdk"),
	image(0, "# Disk Descripto", "VMDK", "vmdk"),
	image(0, "vhdxfile", "VHDX", "vhdx"),
	image(0, "conectix", "VHD", "vpc"),
	image(64, "\x7f\x10\xda\xbe", "VDI", "vdi"),
	image(0, "WithoutFreeSpace", "Parallels", "parallels"),
	image(0, "WithouFreSpacExt", "Parallels", "parallels"),
	image(0, "Bochs Virtual HD", "Bochs", "bochs"),
	image(0, "#!/bin/sh\n#V2.0 Format", "cloop", "cloop"),
	other(0, "COWD", "the changes to another VMDK image", whole),
	other(0, "\xbe\xba\xfe\xca\x00\x00\x00\x00", "the changes to another VMDK image", whole),
	other(0, "PK\x03\x04", "a zip archive", unpack),
	other(0, "PK\x05\x06", "a zip archive", unpack),
	other(0, "PK\x07\x08", "a zip archive", unpack),
	other(0, "7z\xbc\xaf\x27\x1c", "a 7z archive", unpack),
	other(0, "Rar!\x1a\x07", "a RAR archive", unpack),
	other(0, "070701", "a cpio archive", unpack),
	other(0, "070702", "a cpio archive", unpack),
	other(0, "070707", "a cpio archive", unpack),
	other(0, "\xff\x06\x00\x00sNaPpY", "compressed by Snappy", "decompress it first"),
	other(0, "\xff\x06\x00\x00S2sTwO", "compressed by S2", "decompress it first"),
	other(0, "!<arch>\n", "an ar archive", unpack),
	other(0, "MSCF\x00\x00\x00\x00", "a cabinet archive", unpack),
	other(0, "xar!", "a xar archive", unpack),
	other(0, "\xed\xab\xee\xdb", "an RPM package", unpack),
	other(0, "VMA\x00", "a backup of Proxmox VE", "unpack it with `vma extract`, and name one of its disks"),
	other(0, "\x3a\xff\x26\xed", "a sparse image of Android", "convert it with simg2img"),
	other(0, "MSWIM\x00", "a WIM archive", restore),
	other(0, "EVF\x09\x0d\x0a", "an EWF image", restore),
	other(0, "partclone-image", "an image of partclone", restore),
	other(0, "\x00ntfsclone-image", "an image of ntfsclone", restore),
	other(0, "xFSdump0", "a dump of xfsdump", restore),
	other(0, "btrfs-stream\x00", "a stream of `btrfs send`", restore),
	other(8, "\xac\xcb\xba\xf5\x02\x00\x00\x00", "a stream of `zfs send`", restore),
	other(0, "QEVM", "the saved memory of a guest", ""),
	other(0, "LibvirtQemud", "the saved memory of a guest", ""),
	other(0, "age-encryption.org/", "encrypted by age", decrypt),
	other(0, "Salted__", "encrypted by openssl", decrypt),
	other(0, "\x8c\x0d\x04\x09", "encrypted by gpg", decrypt), // with a passphrase and AES-256
	other(0, "-----BEGIN ", "encrypted, or a key", decrypt),
	other(0, "\x7fELF", "a program", ""),
	other(0, "%PDF-", "a PDF document", ""),
	other(0, "\x89PNG\r\n", "a picture", ""),
	other(0, "\xff\xd8\xff\xe0\x00\x10JFIF", "a picture", ""),
	other(0, "HTTP/", "an HTTP response with its header", "download it without `curl -i`"),
	other(0, "rbd image ", "an image in format 2 of `rbd export`", "write it with `rbd export-diff`, or with `rbd export` and without --export-format"),
	other(0, "rbd diff v2", "an export in format 2 of rbd", "write it with `rbd export-diff`, or with `rbd export` and without --export-format"),
}

// Identify tells what a file is by its first BeginSize bytes, or all if it has fewer. size is 0 if it is not known.
func Identify(begin []byte, size int64) Kind {
	if len(begin) < BeginSize {
		size = int64(len(begin))
	}
	switch {
	case isTar(begin):
		return Kind{What: "a tar archive, such as an OVA", Remedy: "unpack it with `tar -xf`, and name the disk image in it"}
	case has(begin, 0, "KDMV") && has(begin, 28, "\x00\x00\x00\x00\x00\x00\x00\x00"): // it has no descriptor
		return Kind{What: "one part of a split VMDK image", Remedy: whole}
	case has(begin, 0, "conectix") && has(begin, 60, "\x00\x00\x00\x04"): // qemu-img would read the parent's blocks as zeroes
		return Kind{What: "the changes to another VHD image", Remedy: whole}
	case has(begin, 0, "\x5d\x00\x00") && has(begin, 5, "\xff\xff\xff\xff\xff\xff\xff\xff"):
		return compressed("", "xz").Kind
	case has(begin, 1, "\x2a\x4d\x18") && begin[0]>>4 == 5: // a skippable frame, such as pzstd writes
		return compressed("", "zstd").Kind
	case isZlib(begin):
		return compressed("", "pigz").Kind
	case isBinaryCpio(begin):
		return Kind{What: "a cpio archive", Remedy: unpack}
	}
	if kind, ok := bySignature(begin); ok {
		return kind
	}
	if kind, ok := garbled(begin, size); ok {
		return kind
	}
	if text, ok := asText(begin, size); ok {
		return Kind{What: "text that begins with " + strconv.Quote(text), Remedy: fetch}
	}
	if len(begin) < Sector {
		return Kind{What: fmt.Sprintf("a file of %d bytes, less than a sector", len(begin))}
	}
	return raw()
}

func bySignature(begin []byte) (Kind, bool) {
	for _, s := range signatures {
		if has(begin, s.at, s.bytes) {
			return s.Kind, true
		}
	}
	return Kind{}, false
}

func raw() Kind { return Kind{What: "a raw image", Format: Raw} }

func has(b []byte, at int, text string) bool {
	return len(b) >= at && bytes.HasPrefix(b[at:], []byte(text))
}

// isTar tests the checksum of the first header, since the oldest format has no signature.
func isTar(b []byte) bool {
	if len(b) < Sector {
		return false
	}
	want, err := strconv.ParseUint(strings.Trim(string(b[148:156]), " \x00"), 8, 32)
	sum := uint64(0)
	for i, c := range b[:Sector] {
		if i >= 148 && i < 156 {
			c = ' '
		}
		sum += uint64(c)
	}
	return err == nil && sum == want
}

// isZlib decompresses the beginning, since the signature has only two bytes.
func isZlib(b []byte) bool {
	r, err := zlib.NewReader(bytes.NewReader(b))
	if err == nil {
		_, err = io.CopyN(io.Discard, r, BeginSize*3/4) // more than one stored block, which any bytes can be
	}
	return err == nil || errors.Is(err, io.EOF) // the stream has ended with its checksum
}

// cpioName is a file's name in a cpio archive; read-only.
var cpioName = regexp.MustCompile(`^[ -~]+\x00$`)

// isBinaryCpio tests the first file's name, since the signature has only two bytes.
func isBinaryCpio(b []byte) bool {
	const header = 26
	if !has(b, 0, "\xc7\x71") || len(b) < Sector {
		return false
	}
	end := header + int(binary.LittleEndian.Uint16(b[20:]))
	return end <= Sector && cpioName.Match(b[header:end])
}

// markup is how HTML, XML and JSON begin; read-only.
var markup = regexp.MustCompile(`^\s*(<[!?A-Za-z]|\{\s*["}]|\[\s*[{"\]])`)

// asText returns the first words of a document. A disk that was filled with a pattern of letters is none: that has whole sectors.
func asText(b []byte, size int64) (string, bool) {
	b = bytes.TrimPrefix(b, []byte("\xef\xbb\xbf"))
	if has(b, 0, "\xff\xfe") || has(b, 0, "\xfe\xff") { // UTF-16, as PowerShell writes it
		var narrow []byte
		var order binary.ByteOrder = binary.LittleEndian
		if b[0] == 0xfe {
			order = binary.BigEndian
		}
		for i := 2; i+1 < len(b); i += 2 {
			narrow = append(narrow, byte(min(order.Uint16(b[i:]), 0xff)))
		}
		b = narrow
	}
	for _, c := range b {
		if c < ' ' && !strings.ContainsRune("\t\n\r\f\x1b", rune(c)) {
			return "", false
		}
	}
	if !markup.Match(b) && (size%Sector == 0 || size >= Sector && !bytes.ContainsAny(b, " \n")) {
		return "", false
	}
	words := strings.Join(strings.Fields(string(b[:min(len(b), Sector)])), " ")
	return words[:min(len(words), 80)], true
}
