package server

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/getkin/kin-openapi/routers"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/server/internal/api"
)

// Limits of the audit records about refused requests of one host, so that a client can't
// fill the disk with them: a burst, and then one a second. The next record says how many
// were left out.
const (
	auditBurst    = 100
	auditEvery    = time.Second
	maxAuditHosts = 1024
)

// auditLog writes a record for each request that could change something.
type auditLog struct {
	log *slog.Logger

	mu    sync.Mutex
	hosts map[string]*auditHost
}

// auditHost limits the records about refusals of one host.
type auditHost struct {
	limit   *rate.Limiter
	dropped int
}

func newAuditLog(log *slog.Logger) *auditLog {
	return &auditLog{log: log, hosts: make(map[string]*auditHost)}
}

// refused reports whether to write a record about a refusal of the host, and how many
// refusals before it were left out. Hosts above maxAuditHosts share one limit.
func (a *auditLog) refused(host string) (ok bool, dropped int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	h := a.hosts[host]
	if h == nil {
		if len(a.hosts) >= maxAuditHosts {
			a.removeIdle()
		}
		if len(a.hosts) >= maxAuditHosts {
			host = ""
		}
		if h = a.hosts[host]; h == nil {
			h = &auditHost{limit: rate.NewLimiter(rate.Every(auditEvery), auditBurst)}
			a.hosts[host] = h
		}
	}
	if !h.limit.Allow() {
		h.dropped++
		return false, 0
	}
	dropped, h.dropped = h.dropped, 0
	return true, dropped
}

// removeIdle removes the hosts that have their whole burst again and no refusal to count.
func (a *auditLog) removeIdle() {
	for host, h := range a.hosts {
		if h.dropped == 0 && h.limit.Tokens() >= auditBurst {
			delete(a.hosts, host)
		}
	}
}

// needsRecord reports whether a call of an operation that can change something gets an
// audit record. Of operations marked x-audit: refusals, only refused calls do.
func needsRecord(route *routers.Route, refused bool) bool {
	return route != nil && (refused || route.Operation.Extensions["x-audit"] != "refusals")
}

// audit writes the audit record of a request that has been answered.
func (s *Server) audit(r *http.Request, status int) {
	if r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions {
		return
	}
	info := infoOf(r)
	if info.found == nil {
		info.found, _ = s.find(r)
	}
	if !needsRecord(info.found, outcome(status) == outcomeRefused) {
		return
	}
	attrs := []slog.Attr{
		slog.String("who", info.principal.Name), slog.String("via", string(info.principal.Via)),
		slog.String("operation", info.found.Operation.OperationID),
		slog.String("resource", r.URL.Path),
		slog.String("outcome", outcome(status)), slog.Int("status", status),
	}
	if status >= http.StatusBadRequest {
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		ok, dropped := s.audits.refused(host)
		if !ok {
			s.metrics.unaudited.Inc()
			return
		}
		if dropped > 0 {
			attrs = append(attrs, slog.Int("refusals_left_out", dropped))
		}
		attrs = append(attrs, slog.String("problem", string(info.problem)))
	}
	attrs = append(attrs, slog.String("remote", r.RemoteAddr), slog.String("request_id", info.id))
	s.metrics.audits.WithLabelValues(info.found.Operation.OperationID, outcome(status)).Inc()
	s.audits.log.LogAttrs(r.Context(), slog.LevelInfo, "audit", append(attrs, info.auditAttrs...)...)
}

// Outcomes of a request in the audit log.
const (
	outcomeDone    = "done"
	outcomeRefused = "refused"
	outcomeUnknown = "unknown" // the change may have been made
)

// outcome returns a request's outcome by the status of its answer.
func outcome(status int) string {
	switch {
	case status < http.StatusBadRequest:
		return outcomeDone
	case status >= http.StatusInternalServerError:
		return outcomeUnknown
	}
	return outcomeRefused
}

// keepAuditAttrs keeps the attributes of the decoded request for its audit record.
func keepAuditAttrs(next api.StrictHandlerFunc, _ string) api.StrictHandlerFunc {
	return func(ctx context.Context, w http.ResponseWriter, r *http.Request, request any) (any, error) {
		infoOf(r).auditAttrs = auditAttrs(request)
		return next(ctx, w, r, request)
	}
}

// auditAttrs returns what the audit record says about a request besides its path: selected
// fields, and never secrets.
func auditAttrs(request any) []slog.Attr {
	switch q := request.(type) {
	case api.CreateLogRequestObject:
		return []slog.Attr{slog.String("name", q.Body.Name), slog.Int("replicas", int(q.Body.Replicas)), slog.Int64("capacity_bytes", q.Body.CapacityBytes)}
	case api.CreateJobRequestObject:
		return []slog.Attr{slog.String("kind", clip(string(q.Body.Kind))), slog.String("name", q.Body.Volume), slog.String("snapshot", q.Body.Snapshot), slog.Int64("size_bytes", q.Body.SizeBytes)}
	case api.CancelJobRequestObject:
		return []slog.Attr{slog.Bool("abandon", q.Params.Abandon)}
	case api.CreateVolumeRequestObject:
		return []slog.Attr{slog.String("name", q.Body.Name), slog.Int64("size_bytes", q.Body.SizeBytes)}
	case api.UpdateVolumeRequestObject:
		return []slog.Attr{slog.String("changes", clip(string(encoded(q.Body))))}
	case api.MapVolumeRequestObject:
		return []slog.Attr{slog.String("host_nqn", q.Body.HostNqn), slog.Bool("no_key", q.Body.NoKey)}
	case api.CreateSnapshotRequestObject:
		return []slog.Attr{slog.String("name", q.Body.Name)}
	case api.ReplaceVolumeLogRequestObject:
		return []slog.Attr{slog.String("log_id", q.Body.LogID)}
	case api.ResizeVolumeRequestObject:
		return []slog.Attr{slog.Int64("size_bytes", q.Body.SizeBytes)}
	case api.MoveVolumeRequestObject:
		return []slog.Attr{slog.String("store", q.Body.URL)}
	case api.OpenLogRequestObject:
		return []slog.Attr{slog.Bool("takeover", q.Body.Takeover), slog.Bool("recovering", q.Body.Recovering), slog.Int64("min_epoch", q.Body.MinEpoch)}
	case api.DeleteDaemonRequestObject:
		return []slog.Attr{slog.Bool("lost", deref(q.Params.Lost)), slog.Bool("accept_data_loss", deref(q.Params.AcceptDataLoss))}
	case api.RegisterDaemonRequestObject:
		return []slog.Attr{slog.String("pool_id", q.Body.PoolID), slog.Int64("incarnation", q.Body.Incarnation)}
	case api.StartReplacementRequestObject:
		return []slog.Attr{slog.String("replica", q.Body.Replica), slog.String("to", q.Body.To)}
	case api.SetOperatorLimitsRequestObject:
		return []slog.Attr{
			slog.Int64("grace_seconds", q.Body.GraceSeconds), slog.Int64("timeout_seconds", q.Body.TimeoutSeconds),
			slog.Int("per_daemon", int(q.Body.PerDaemon)), slog.Int("cluster", int(q.Body.Cluster)),
			slog.Int("max_down_percent", int(q.Body.MaxDownPercent)), slog.Int64("scrub_every_seconds", q.Body.ScrubEverySeconds),
		}
	case api.RecordLogEventRequestObject:
		return []slog.Attr{slog.String("kind", string(q.Body.Kind))}
	}
	return nil
}
