package manage

import (
	"errors"
	"net"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// An export reads from the gateway of its volume: not from that of another cluster's volume of the same name, whichever sockets crashes have left.
func TestExportFindsItsGateway(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	listen := func(name, volume string, crashed bool) string {
		t.Helper()
		l, err := socket.Acquire(filepath.Join(dir, name), false)
		if err != nil {
			t.Fatal(err)
		}
		ln, err := net.ListenUnix("unix", &net.UnixAddr{Name: l.Path()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ln.Close() })
		ln.SetUnlinkOnClose(false)
		if crashed {
			err = ln.Close()
		}
		if err := errors.Join(err, l.Update(volume, func(*socket.Record) {}), l.Release()); err != nil {
			t.Fatal(err)
		}
		return l.Path()
	}
	own, other, stale, otherStale := listen("own", "1", false), listen("other", "2", false), listen("stale", "1", true), listen("gone", "2", true)
	e := exporter{target: &target{volume: openapi.Volume{VolumeID: "1", Name: "v1"}}}
	e.volume.Log.Writer = &openapi.Writer{}
	for _, first := range []string{other, stale, otherStale} {
		conn, err := e.dial(t.Context(), []string{first, own})
		if err != nil || conn.RemoteAddr().String() != own {
			t.Errorf("after %s: %v", first, err)
		}
		if err == nil {
			_ = conn.Close()
		}
		if _, err := e.dial(t.Context(), []string{first}); !errors.Is(err, errNoGateway) {
			t.Errorf("only %s, as the usual socket: %v", first, err)
		}
		named := exporter{target: e.target, socket: first}
		if _, err := named.dial(t.Context(), []string{first}); err == nil || errors.Is(err, errNoGateway) != (first == stale) {
			t.Errorf("only %s: %v", first, err)
		}
	}
}
