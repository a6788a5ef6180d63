package server

import (
	"context"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// maxMaintained limits the daemons in maintenance that a status lists.
const maxMaintained = 256

// BeginMaintenance implements api.StrictServerInterface.
func (s *Server) BeginMaintenance(
	ctx context.Context, r api.BeginMaintenanceRequestObject,
) (api.BeginMaintenanceResponseObject, error) {
	d, err := s.store.SetMaintenance(ctx, r.DaemonID, time.Duration(r.Body.Seconds)*time.Second)
	if err != nil {
		return nil, err
	}
	return api.BeginMaintenance200JSONResponse(daemon(d)), nil
}

// EndMaintenance implements api.StrictServerInterface.
func (s *Server) EndMaintenance(
	ctx context.Context, r api.EndMaintenanceRequestObject,
) (api.EndMaintenanceResponseObject, error) {
	d, err := s.store.SetMaintenance(ctx, r.DaemonID, 0)
	if err != nil {
		return nil, err
	}
	return api.EndMaintenance200JSONResponse(daemon(d)), nil
}

// maintained returns those of the daemons that are in maintenance.
func maintained(daemons []*store.Daemon) (out []openapi.MaintainedDaemon) {
	for _, d := range daemons {
		if !d.MaintenanceUntil.IsZero() && len(out) < maxMaintained {
			out = append(out, openapi.MaintainedDaemon{DaemonID: d.DaemonID, Host: hostLabel(d), Until: d.MaintenanceUntil})
		}
	}
	return out
}

// maintenanceText continues a sentence about a daemon, if it is in maintenance.
func maintenanceText(d *store.Daemon) string {
	if d.MaintenanceUntil.IsZero() {
		return ""
	}
	return ", and in maintenance until " + d.MaintenanceUntil.Format(time.RFC3339)
}
