package csi

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func (c *Controller) jobs() jobs {
	return jobs{library{c.Volumes, cmp.Or(c.Logger, slog.Default())}, c.API}
}

// library changes volumes with package manage, and logs the warnings of the operations.
type library struct {
	m   *manage.Manager
	log *slog.Logger
}

func (l library) warn(volume, text string) { l.log.Warn(text, "volume", volume) }

func (l library) on(volume string) *manage.Manager {
	return l.m.WithFeedback(func(n manage.Notice) {
		if n.Level >= manage.LevelNote {
			l.warn(volume, n.Text)
		}
	}, nil)
}

func (l library) empty(ctx context.Context, id string) error {
	_, err := l.on(id).Resize(ctx, id, blockSize, manage.ResizeOptions{Shrink: true})
	return err
}

func (l library) rename(ctx context.Context, id, name string) error {
	_, err := l.on(id).Rename(ctx, id, name)
	return err
}

func (l library) delete(ctx context.Context, id string, withSnapshots bool) error {
	_, err := l.on(id).Delete(ctx, id, manage.DeleteOptions{Snapshots: withSnapshots})
	return err
}

func (l library) addHost(ctx context.Context, id, host string, action openapi.HostAction) error {
	_, err := l.on(id).AddHost(ctx, id, host, action)
	return err
}

func (l library) removeHost(ctx context.Context, id, entryID string) error {
	_, err := l.on(id).RemoveHost(ctx, id, "", entryID)
	return err
}
