package publications

import (
	"cmp"
	"context"
	"slices"

	caller "github.com/gravenio/graven/internal/auth/identity"
)

// Hosting is an agent's assignment to run the gateway of a published volume.
type Hosting struct{ VolumeID, EntryID string }

type hostingKey struct{}

// HostingIn returns the assignment for which a call is made, or the zero value.
func HostingIn(ctx context.Context) Hosting {
	h, _ := ctx.Value(hostingKey{}).(Hosting)
	return h
}

// EnterHosting returns a context for the calls of a hosted gateway, in which the caller is the volume's owner.
func (s *Service) EnterHosting(ctx context.Context, h Hosting) (context.Context, error) {
	route := s.view.Route(h.VolumeID)
	if route.EntryID != h.EntryID { // the view may lag
		call, cancel := s.DB.Deadline(ctx)
		defer cancel()
		_, rev, err := s.DB.Read(call)
		if err = cmp.Or(err, s.view.WaitRevision(call, rev)); err != nil {
			return ctx, err
		}
		route = s.view.Route(h.VolumeID)
	}
	p, known := caller.In(ctx)
	if route.EntryID != h.EntryID || !s.view.IsDaemonCaller(ctx, route.DaemonID) || known && !p.Is(caller.RoleDaemon) {
		return ctx, nil
	}
	if known && p.Via != caller.ViaNothing {
		if p.Roles = []caller.Role{caller.RoleAdmin}; route.Owner != "" {
			p.Name, p.Groups, p.Roles = route.Owner, route.Groups, []caller.Role{caller.RoleClient}
		}
		ctx = caller.With(ctx, p)
	}
	return context.WithValue(ctx, hostingKey{}, h), nil
}

// IsOrigin reports whether a volume reads the objects of another volume.
func (v *View) IsOrigin(originID, volumeID string) bool {
	return slices.Contains(v.OriginIDs(volumeID), originID)
}
