package socket

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"strings"

	"github.com/gravenio/graven/internal/words"
)

// Export is a volume on a socket, as NBD clients name it.
type Export struct{ Volume, Socket string }

// URI returns the export's NBD URI.
func (e Export) URI() string {
	return "nbd+unix:///" + e.Volume + "?socket=" + strings.NewReplacer("%2F", "/", "+", "%20").Replace(url.QueryEscape(e.Socket))
}

// node returns the volume's name in QEMU, where a name begins with a letter and has up to 31 characters. Other volumes get a name with a
// capital letter, which no volume has.
func (e Export) node() string {
	const longest = 31
	switch {
	case e.Volume[0] > '9' && len(e.Volume) <= longest:
		return e.Volume
	case len(e.Volume) < longest:
		return "V" + e.Volume
	}
	return fmt.Sprintf("V%.15x", sha256.Sum256([]byte(e.Volume)))
}

// Clients returns a line to paste for each kind of client.
func (e Export) Clients() string {
	option := strings.ReplaceAll(e.Socket, ",", ",,") // QEMU's options are separated by commas
	uri, socket := words.Shell(e.URI()), words.Shell(e.Socket)
	disk := fmt.Sprintf("driver=nbd,node-name=%s,export=%s,server.type=unix,server.path=%s,reconnect-delay=86400,open-timeout=86400,discard=unmap",
		e.node(), e.Volume, option)
	return fmt.Sprintf(`
QEMU      -blockdev %s \
          -device virtio-blk-pci,drive=%s,physical_block_size=4096,werror=stop
kernel    graven volume attach %s --socket %s
copy      qemu-img convert -n -O raw IMAGE %s
          nbdcopy %s disk.raw
`, words.Shell(disk), e.node(), e.Volume, socket, uri, uri)
}
