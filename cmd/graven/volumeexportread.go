package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"syscall"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/nbd"
	"github.com/gravenio/graven/volume/rbddiff"
)

// errNoGateway means that no gateway runs on this host, or no longer.
var errNoGateway = errors.New("no gateway serves the volume on this host")

// read calls f with the snapshot: from the volume's gateway on this host, or from the volume, which this process opens.
func (e *exporter) read(ctx context.Context, f func(ctx context.Context, s past) error) error {
	if e.volume.State == openapi.VolumeServed {
		c, err := e.connect(ctx)
		if err == nil {
			return e.readServed(ctx, c, f)
		}
		if !errors.Is(err, errNoGateway) {
			return err
		}
	}
	return e.open(ctx, "", func(v *volume.Volume) error {
		s, err := v.OpenSnapshot(ctx, e.to)
		if err != nil {
			return e.explain(err, e.to)
		}
		defer s.Close()
		if e.from != "" && !slices.Contains(s.Older(), e.from) {
			return e.notOlder()
		}
		e.ids = rbddiff.Check{From: snapshotNamed(v, e.from).ID, To: snapshotNamed(v, e.to).ID}
		return f(ctx, s)
	})
}

// readServed calls f with a snapshot that a gateway serves, which knows snapshots by their names.
func (e *exporter) readServed(ctx context.Context, c *nbd.Client, f func(ctx context.Context, s past) error) error {
	s := &lasting{now: &pastReader{past: c, close: c.Close}, open: e.openStored}
	defer s.close()
	ids, err := e.lookUp(ctx)
	if err != nil {
		return err
	}
	if ids != e.ids {
		return withHint(fmt.Errorf("a snapshot of volume %s was deleted and taken again while the export began", e.volume.Name), "repeat the command")
	}
	return f(ctx, s)
}

// notOlder explains why there are no changes since the other snapshot.
func (e *exporter) notOlder() error {
	return withHint(fmt.Errorf("snapshot %s of volume %s is not older than %s", e.from, e.volume.Name, e.to),
		"`graven volume snapshot ls %s` lists them, the oldest first", e.volume.Name)
}

// sockets returns where a gateway on this host may serve the volume.
func (e *exporter) sockets() ([]string, error) {
	name := e.volume.Name
	if e.fl.socket != "" {
		path, err := socketOf(e.fl.socket, name)
		return []string{path}, err
	}
	usual, err := socketOf("", name)
	return []string{usual, unitSocket(name)}, err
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
		if servesAnother(path, e.volume.VolumeID) {
			continue
		}
		conn, err := (&net.Dialer{}).DialContext(ctx, "unix", path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case errors.Is(err, syscall.ECONNREFUSED):
			crashed = true
			continue
		case err != nil:
			return nil, withHint(fmt.Errorf("connect to the volume's gateway: %w", err), "run the command as the gateway's user, or as root")
		}
		return conn, nil
	}
	if w := e.volume.Log.Writer; w != nil && !crashed {
		if w.Name == commandName {
			return nil, inCommand(&e.volume)
		}
		err := fmt.Errorf("volume %s is served by %s, and has no socket at %s", e.volume.Name, writerText(w), paths[0])
		return nil, withHint(err, "run the command on that host, and name the gateway's socket with --socket if it has another one")
	}
	return nil, errNoGateway
}

// servesAnother reports whether the lock file of a socket says that it is not for this volume. One in another cluster can have the same name.
func servesAnother(socket, volumeID string) bool {
	text, err := os.ReadFile(socket + ".lock")
	if err != nil { // a socket that is forwarded from another host has none
		return false
	}
	var r gatewayRecord
	return json.Unmarshal(text, &r) != nil || r.VolumeID != volumeID
}

func (e *exporter) choose(ctx context.Context, conn net.Conn) (*nbd.Client, error) {
	c, err := nbd.Connect(ctx, conn, snapshotName{e.volume.Name, e.to}.String(), e.from)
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
