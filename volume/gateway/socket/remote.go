package socket

import (
	"fmt"
	"html"
	"net"
	"strings"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// certificates is where a client has ca-cert.pem, client-cert.pem and client-key.pem, as QEMU and libnbd name them.
const certificates = "/etc/pki/graven"

// Remote is a published volume, as NBD clients name it.
type Remote struct {
	Volume string
	Shared bool
	openapi.Proxy
}

// URI returns the volume's NBD URI.
func (r Remote) URI() string {
	if r.TLS {
		return "nbds://" + r.Address + "/" + r.Volume
	}
	return "nbd://" + r.Address + "/" + r.Volume
}

// Clients returns a line to paste for each kind of client.
func (r Remote) Clients() string {
	host, port, _ := net.SplitHostPort(r.Address) // the server has checked it
	node, uri := Export{Volume: r.Volume}.node(), r.URI()
	disk := fmt.Sprintf("driver=nbd,node-name=%s,export=%s,server.type=inet,server.host=%s,server.port=%s,server.keep-alive=on,reconnect-delay=86400,discard=unmap",
		node, r.Volume, strings.ReplaceAll(host, ",", ",,"), port)
	var object, secured, files, note, shareable string
	if r.TLS {
		object = fmt.Sprintf("-object tls-creds-x509,id=tls-%s,endpoint=client,dir=%s \\\n            ", node, certificates)
		disk, uri, secured = disk+",tls-creds=tls-"+node, uri+"?tls-certificates="+certificates, " tls='yes'"
		files = fmt.Sprintf(" -cacertfile %s/ca-cert.pem -certfile %[1]s/client-cert.pem -keyfile %[1]s/client-key.pem", certificates)
		note = "\nEach machine needs its own certificate in " + certificates + ": ca-cert.pem, client-cert.pem and client-key.pem.\nFor libvirt, name that folder as nbd_tls_x509_cert_dir in qemu.conf.\n"
	}
	if r.Shared {
		shareable = "<shareable/>"
	}
	return fmt.Sprintf(`
QEMU        %s-blockdev %s \
            -device virtio-blk-pci,drive=%s,physical_block_size=4096,werror=stop
libvirt     <disk type='network' device='disk'><driver name='qemu' type='raw' cache='none' discard='unmap' error_policy='stop'/>
              <source protocol='nbd' name='%s'%s><host name='%s' port='%s'/><reconnect delay='86400'/></source>
              <target dev='vdb' bus='virtio'/>%s</disk>
nbd-client  nbd-client %s %s /dev/nbd0 -name %s%s
nbdcopy     nbdcopy %s disk.raw
%s`, object, words.Shell(disk), node, r.Volume, secured, html.EscapeString(host), html.EscapeString(port), shareable,
		words.Shell(host), words.Shell(port), r.Volume, files, words.Shell(uri), note)
}
