package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/gravenio/graven/rdmaio/verbs"
)

const (
	// tendGrace is for how long a copy may be away that a volume without a gateway has: the control plane has waited long enough before it asks.
	tendGrace = 10 * time.Second
	tendPoll  = time.Second
)

// tend makes the copies of a volume complete that no gateway serves. A gateway takes the volume over at once.
func (a *app) tend(ctx context.Context, name, volumeID string, log *slog.Logger) error {
	dir, err := os.MkdirTemp("", "graven-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // it holds nothing but a socket
	g := gateway{
		app: a, log: log, brief: true, tending: name,
		serveFlags: serveFlags{socket: filepath.Join(dir, "s"), replaceAfter: tendGrace, way: way{via: string(verbs.TCP)}},
	}
	return g.with(ctx, volumeID, func(net.Listener, *volumeMetrics) error {
		isSettled := func() bool {
			own := g.own()
			return own == nil || own.Settled() && g.origins.isSettled()
		}
		for ok := true; ok && !isSettled(); {
			select {
			case <-time.After(tendPoll):
			case <-g.vol.Done(): // a gateway has the volume
				ok = false
			case <-ctx.Done():
				ok = false
			}
		}
		return errors.Join(g.close(context.WithoutCancel(ctx)), context.Cause(ctx))
	})
}
