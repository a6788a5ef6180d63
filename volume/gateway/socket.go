package gateway

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"

	"github.com/gravenio/graven/volume/gateway/socket"
)

// boundSocket is a socket that this process has locked and listens at. A client that connects before the
// volume is open waits for the greeting. If it were refused, it would try again ever more rarely.
type boundSocket struct {
	lock     *socket.Lock
	listener net.Listener
	volume   string
	folder   string // a temporary folder that has the socket, or ""
}

// bindSocket takes the socket at a path, or the volume's usual socket if named is "".
func bindSocket(ctx context.Context, named, volume string) (*boundSocket, error) {
	path, err := socket.Path(named, volume)
	if err != nil {
		return nil, err
	}
	at := &boundSocket{volume: volume}
	if at.lock, err = socket.Acquire(path, named == ""); err != nil {
		return nil, err
	}
	if at.listener, err = at.lock.Listen(ctx); err != nil {
		return nil, errors.Join(err, at.lock.Leave(volume, false))
	}
	return at, nil
}

// bindPrivateSocket takes a socket in a temporary folder.
func bindPrivateSocket(ctx context.Context, volume string) (*boundSocket, error) {
	folder, err := os.MkdirTemp("", "graven-")
	if err != nil {
		return nil, err
	}
	at, err := bindSocket(ctx, filepath.Join(folder, "sock"), volume)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(folder))
	}
	at.folder = folder
	return at, nil
}

// leave gives the socket up. [socket.Lock.Leave] says what forget means.
func (p *boundSocket) leave(forget bool) error {
	_ = p.listener.Close() // the NBD server may have closed it
	if p.folder != "" {
		return errors.Join(p.lock.Release(), os.RemoveAll(p.folder))
	}
	return p.lock.Leave(p.volume, forget)
}
