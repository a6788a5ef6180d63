package main

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"strings"
)

// export is a volume on a socket, as its clients name it.
type export struct{ volume, socket string }

func (e export) uri() string {
	return "nbd+unix:///" + e.volume + "?socket=" + strings.NewReplacer("%2F", "/", "+", "%20").Replace(url.QueryEscape(e.socket))
}

// node returns the volume's name in QEMU, where a name begins with a letter and has up to 31 characters. Others get one that no volume
// has, since it has a capital letter.
func (e export) node() string {
	const longest = 31
	switch {
	case e.volume[0] > '9' && len(e.volume) <= longest:
		return e.volume
	case len(e.volume) < longest:
		return "V" + e.volume
	}
	return fmt.Sprintf("V%.15x", sha256.Sum256([]byte(e.volume)))
}

// clients returns a line to paste for each kind of client.
func (e export) clients() string {
	option := strings.ReplaceAll(e.socket, ",", ",,") // QEMU's options are separated by commas
	uri, socket := shellWord(e.uri()), shellWord(e.socket)
	disk := fmt.Sprintf("driver=nbd,node-name=%s,export=%s,server.type=unix,server.path=%s,reconnect-delay=86400,open-timeout=86400,discard=unmap",
		e.node(), e.volume, option)
	return fmt.Sprintf(`
QEMU      -blockdev %s \
          -device virtio-blk-pci,drive=%s,physical_block_size=4096,werror=stop
kernel    graven volume attach %s --socket %s
copy      qemu-img convert -n -O raw IMAGE %s
          nbdcopy %s disk.raw
`, shellWord(disk), e.node(), e.volume, socket, uri, uri)
}
