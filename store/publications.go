package store

import (
	"context"

	"github.com/gravenio/graven/store/internal/publications"
	"github.com/gravenio/graven/store/internal/schema"
)

// Publish has an agent run the volume's gateway, and waits for that gateway until wait is closed. Unless shared is nil, it
// sets whether the volume takes several writers.
//
// Errors: ErrNotFound; ErrForeignLog; ErrLogInUse or ErrOtherHost if the volume is in use; ErrConflict; ErrUnavailable.
func (s *Store) Publish(ctx context.Context, idOrName string, shared *bool, wait <-chan struct{}) (*Publication, error) {
	return s.publications.Publish(ctx, idOrName, shared, wait)
}

// Unpublish stops the gateway of a published volume, and waits for its end until wait is closed. With force, it evicts the clients.
//
// Errors: ErrNotFound; ErrForeignLog; ErrConflict if the volume has clients; ErrGatewaySilent while the gateway is stopping; ErrUnavailable.
func (s *Store) Unpublish(ctx context.Context, idOrName string, force bool, wait <-chan struct{}) error {
	return s.publications.Unpublish(ctx, idOrName, force, wait)
}

// Clients lists the clients of a published volume.
type Clients = publications.Clients

// Clients reads a volume's clients from etcd. Errors: ErrInvalid; ErrNotFound; ErrUnavailable.
func (s *Store) Clients(ctx context.Context, idOrName string) (*Clients, error) {
	return s.publications.Clients(ctx, idOrName)
}

// ClientChange is an action on one client of a published volume.
type ClientChange = publications.ClientChange

// ChangeClient records a change, and returns when the log's writer has confirmed it. From then on, no request of a client that
// has lost the disk takes effect.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrOtherHost if other clients don't allow the change; ErrGatewaySilent if wait is closed
// before the confirmation; ErrConflict; ErrUnavailable.
func (s *Store) ChangeClient(ctx context.Context, idOrName string, change ClientChange, wait <-chan struct{}) (*Clients, error) {
	return s.publications.ChangeClient(ctx, idOrName, change, wait)
}

// MapRequest asks for a mapping, by which a host has a volume over NVMe.
type MapRequest = publications.MapRequest

// MapVolume publishes a volume, and gives it to a host. It returns the clients when the log's writer has confirmed
// that, and may be repeated.
//
// Errors: those of Publish and of ChangeClient.
func (s *Store) MapVolume(ctx context.Context, idOrName string, r MapRequest, wait <-chan struct{}) (*Clients, error) {
	return s.publications.Map(ctx, idOrName, r, wait)
}

// UnmapVolume ends a client's mapping, if it has one, and returns when the log's writer has confirmed that.
//
// Errors: ErrNotFound; ErrForeignLog; ErrGatewaySilent if wait is closed before that; ErrConflict; ErrUnavailable.
func (s *Store) UnmapVolume(ctx context.Context, idOrName, client string, wait <-chan struct{}) error {
	return s.publications.Unmap(ctx, idOrName, client, wait)
}

// Proxy is an agent that accepts NBD clients, and runs gateways.
type Proxy = schema.Proxy

// AnnounceProxy records a proxy for as long as its daemon's lease lasts. It returns all routes when their version differs from
// known, or only the version when wait ends.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignDaemon; ErrUnavailable.
func (s *Store) AnnounceProxy(ctx, wait context.Context, daemonID string, p Proxy, known string) (version string, routes []*Route, err error) {
	return s.publications.AnnounceProxy(ctx, wait, daemonID, p, known)
}

// HostedGateway says how proxies reach the gateway of a published volume.
type HostedGateway = schema.HostedGateway

// PublicationReport is what an agent, or the gateway that it runs, says about a published volume.
type PublicationReport = publications.PublicationReport

// PublicationOrders is what the gateway of a published volume has to obey.
type PublicationOrders = publications.PublicationOrders

// ReportPublication records a report. Unless wait is nil, it then waits for new orders until wait is closed.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignDaemon; ErrOtherHost if the gateway has to exit; ErrConflict; ErrUnavailable.
func (s *Store) ReportPublication(ctx context.Context, idOrName string, r PublicationReport, wait <-chan struct{}) (*PublicationOrders, error) {
	if _, err := s.provesRollback(ctx, r.DaemonID, r.Mark); err != nil {
		return nil, err
	}
	return s.publications.ReportPublication(ctx, idOrName, r, wait)
}

// Hosting is an agent's assignment to run the gateway of a published volume.
type Hosting = publications.Hosting

// HostingIn returns the assignment for which a call is made, or the zero value.
func HostingIn(ctx context.Context) Hosting {
	return publications.HostingIn(ctx)
}

// EnterHosting returns a context for the calls of a hosted gateway, in which the caller is the volume's owner. It returns ctx
// itself unless the caller has that assignment. The log's epoch stops a former gateway, not its rights, so the view may decide.
func (s *Store) EnterHosting(ctx context.Context, h Hosting) (context.Context, error) {
	return s.publications.EnterHosting(ctx, h)
}

// IsOrigin reports whether a volume reads the objects of another volume.
func (v *View) IsOrigin(originID, volumeID string) bool {
	return v.publications.IsOrigin(originID, volumeID)
}

// Route is what proxies know of a published volume.
type Route = publications.Route

// Publication says how a published volume is served.
type Publication = publications.Publication

// Peer is a proxy, as the other proxies know it.
type Peer = publications.Peer

// Peers returns all proxies.
func (v *View) Peers() []Peer {
	return v.publications.Peers()
}

// Proxies returns how many agents accept NBD clients.
func (v *View) Proxies() int {
	return v.publications.Proxies()
}
