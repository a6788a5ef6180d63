package publications

import (
	"encoding/xml"
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/latewrites"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

func TestHostsShareAVolumeAndAreFenced(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.ShortLease)
	h.Graven("volume", "rm", "v1", "--yes")
	h.Graven("volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--shared")
	connect := func(socket string) latewrites.Conn {
		conn, err := net.Dial("unix", socket)
		h.OK(err)
		t.Cleanup(func() { _ = conn.Close() })
		link, err := nbd.NewLink(t.Context(), conn, "")
		h.OK(err)
		return latewrites.Conn{Conn: link}
	}
	first, socket1 := h.LocalProxy("h1")
	_, socket2 := h.LocalProxy("h2")
	h.OK(connect(socket1).Put(0, 1))
	v := h.Served(0)
	h.OK(h.Agent(v.Publication.DaemonID).Kill()) // also their first proxy
	h1, h2 := connect(socket1), connect(socket2)
	if got, err := h2.Get(0); got != 1 {
		t.Errorf("%d, %v", got, err)
	}
	wantFailure(h, "while it has clients", "volume", "set", "v1", "--shared=false")

	const node = "volumes= v1,\nplug=h2\naction="
	h.OK(xml.Unmarshal([]byte(h.Fence("action=metadata", 0)), new(struct{})))
	h.Fence(node+"status", 0)
	h.Fence(node+"reboot", 1)
	h.Fence(node+"off", 0)
	h.Fence(node+"status", 2)
	h.Fence(node+"on", 0)
	if err := h2.Put(0, 2); !errors.Is(err, latewrites.ErrRefused) {
		t.Errorf("a write on the connection from before the eviction: %v", err)
	}
	connect(socket2).Disconnect()

	h.OK(h1.Close()) // as Linux does
	h.Until("h1 has disconnected", func() bool { return h.Volume().Clients.Items[0].Connection == nil })
	first.Send(t, syscall.SIGTERM)
	first.Exit(t)
	h.Graven("volume", "unpublish", "v1")
}
