package manage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"syscall"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// errNoGateway means that no gateway runs on this host, or no longer.
var errNoGateway = errors.New("no gateway serves the volume on this host")

// sockets returns where a gateway on this host may serve the volume.
func (e *exporter) sockets() ([]string, error) {
	name := e.volume.Name
	if e.socket != "" {
		path, err := socket.Path(e.socket, name)
		return []string{path}, err
	}
	usual, err := socket.Path("", name)
	return []string{usual, socket.OfUnit(name)}, err
}

// connect returns the snapshot as the volume's gateway serves it.
func (e *exporter) connect(ctx context.Context) (*nbd.Client, error) {
	paths, err := e.sockets()
	if err != nil {
		return nil, err
	}
	conn, err := e.dial(ctx, paths)
	if err != nil {
		return nil, err
	}
	return e.choose(ctx, conn)
}

// dial connects to the first of some sockets at which a gateway serves the volume.
func (e *exporter) dial(ctx context.Context, paths []string) (net.Conn, error) {
	crashed := false
	for _, path := range paths {
		if socket.ServesAnother(path, e.volume.VolumeID) {
			continue
		}
		conn, err := (&net.Dialer{}).DialContext(ctx, "unix", path)
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission) && e.socket == "":
			continue
		case errors.Is(err, syscall.ECONNREFUSED):
			crashed = true
			continue
		case err != nil:
			return nil, fault.WithHint(fmt.Errorf("connect to the volume's gateway: %w", err), "run the command as the gateway's user, or as root")
		}
		return conn, nil
	}
	if w := e.volume.Log.Writer; w != nil && !crashed && e.socket != "" {
		if w.Name == apicall.CommandWriter {
			return nil, gateway.InCommand(&e.volume)
		}
		err := gateway.InUsef("volume %s is served by %s, and has no socket at %s", e.volume.Name,
			apicall.WriterName(w), paths[0])
		return nil, fault.WithHint(err, "run the command on that host, or without --socket to read from the store")
	}
	return nil, errNoGateway
}

func (e *exporter) choose(ctx context.Context, conn net.Conn) (*nbd.Client, error) {
	c, err := nbd.Connect(ctx, conn, SnapshotName{e.volume.Name, e.to}.String(), e.from)
	switch {
	case errors.Is(err, nbd.ErrNoServer) && ctx.Err() == nil: // it was about to end
		return nil, errNoGateway
	case errors.Is(err, nbd.ErrNoContext) && e.from != "":
		return nil, e.notOlder()
	case err != nil:
		return nil, fmt.Errorf("read snapshot %s from the volume's gateway: %w", e.to, err)
	}
	return c, nil
}
