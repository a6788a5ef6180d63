package server

import (
	"context"
	"net/http"
	"strings"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// This file is the only place that knows programs older than release.Oldest. They name no version in their requests.
// So the gate looks at the few requests without which such a program can't touch data: an agent registers and reports
// its disks, and a gateway or a command takes a volume's hosts, its log and its copies. The gate precedes the handler,
// so a refused program has fenced and evicted nothing. It may still renew and close a log that it has open, because
// its guest would otherwise lose the disk.

// tooOldError is the gate's refusal. Old programs print its text, and don't repeat an invalid request.
type tooOldError struct{}

func (tooOldError) Error() string {
	return "this program is older than " + release.Oldest + ", and the cluster runs " + release.Version() +
		": upgrade it"
}

func (tooOldError) Unwrap() error { return store.ErrInvalid }

// gate refuses the requests of agents, gateways and commands that are too old.
func (s *Server) gate(next api.StrictHandlerFunc, _ string) api.StrictHandlerFunc {
	return func(ctx context.Context, w http.ResponseWriter, r *http.Request, request any) (any, error) {
		if isFromGo(r.Header) && s.isTooOld(request) {
			return nil, tooOldError{}
		}
		return next(ctx, w, r, request)
	}
}

// isTooOld reports whether a Go program's request comes from an old release of Graven. Users' own programs also
// register daemons and list hosts, with versions of their own and without a level, so these requests need more
// evidence.
func (s *Server) isTooOld(request any) bool {
	isLow := func(level int32) bool { return level < release.ClientLevel }
	switch q := request.(type) {
	case api.RegisterDaemonRequestObject:
		return release.IsTooOldAgent(q.Body.Version)
	case api.HeartbeatDaemonRequestObject: // it may have registered with a server of the predecessor
		return release.IsTooOldAgent(s.store.View().DaemonVersion(q.DaemonID, uint64(q.Body.Incarnation)))
	case api.ListHostRequestObject:
		return q.Body.ClientLevel > 0 && isLow(q.Body.ClientLevel)
	case api.AnnounceGatewayRequestObject:
		return !q.Body.Ending && isLow(q.Body.ClientLevel)
	case api.OpenLogRequestObject:
		return q.Body.Volume && isLow(q.Body.ClientLevel)
	case api.ChangeCopiesRequestObject:
		return isLow(q.Body.ClientLevel)
	case api.ReportStoreRequestObject:
		return isLow(q.Body.ClientLevel)
	}
	return false
}

// isFromGo reports whether a request has the default User-Agent of Go, as those of Graven have up to the
// predecessor. Later releases name themselves there.
func isFromGo(h http.Header) bool { return strings.HasPrefix(h.Get("User-Agent"), "Go-http-client/") }
