package servicecmd

import (
	"log/slog"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

// quietVolumes returns the operations on volumes for a service, which has a log and no terminal.
func quietVolumes(a *ui.App, log *slog.Logger, via verbs.Mode) (*manage.Manager, error) {
	o, err := a.VolumeOptions(ui.TransportFlags{Via: string(via)})
	if err != nil {
		return nil, err
	}
	o.Logger = log
	m, err := manage.New(o)
	if err != nil {
		return nil, err
	}
	return m.WithFeedback(func(n manage.Notice) { log.Info(n.Text) }, nil), nil
}
