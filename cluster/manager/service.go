package manager

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/wait"
)

const (
	maxConnections = 4 * maxHosts
	// etcdTimeout limits what a manager asks etcd for one request; callers wait longer.
	etcdTimeout = 5 * time.Second
)

// service is the running manager.
type service struct {
	*Host
	client *client

	mu       sync.Mutex
	etcd     *registry // nil unless the host has served
	etcdSeat uint64    // for which etcd was dialed
	problems map[string]string
}

// Run is the manager's service. It calls ready when etcd may start, and returns nil when ctx ends
// or the host has left the cluster.
func (h *Host) Run(ctx context.Context, ready func()) error {
	st, err := h.load()
	if err != nil {
		return err
	}
	ln, err := net.Listen("tcp", netip.AddrPortFrom(st.Self.Address, h.Machine.Ports.Manager).String())
	if err != nil {
		return cmp.Or(h.checkAddress(st), err)
	}
	s := &service{Host: h, client: h.newClient(h.ownTrust(), st.Self.Address, false), problems: map[string]string{}}
	defer s.close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	server := &http.Server{
		Handler: s.routes(), ReadTimeout: callTimeout, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10,
		ErrorLog: slog.NewLogLogger(h.Logger.Handler(), slog.LevelDebug), BaseContext: func(net.Listener) context.Context { return ctx },
	}
	served := make(chan error, 1)
	go func() {
		served <- server.Serve(tls.NewListener(netutil.LimitListener(ln, maxConnections), h.serverConfig()))
	}()
	stop := wait.Background(ctx, s.keepSeats, s.keepBackups, s.keepSmall, s.watchCorruption, s.keepReporting,
		s.keepSecrets, s.keepTargetFolders, s.keepOffsite)
	s.followPlans(ctx, st.Self.Address, sync.OnceFunc(ready))
	stop()
	_ = server.Close() // Serve reports what has failed
	if err := <-served; !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (s *service) close() {
	s.client.close()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.etcd != nil {
		_ = s.etcd.Close() // nothing is waiting
	}
}

var errNotMember = errors.New("its host is not a voting member of etcd")

// registry returns the connection to the host's own member, if that votes.
func (s *service) registry() (*registry, *state, error) {
	st, err := s.loadJoined()
	if err != nil {
		return nil, nil, err
	}
	if !st.Seat.Serving {
		return nil, st, errNotMember
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.etcdSeat != st.Seat.ID { // what the former connection has cached may be of another generation
		etcd, err := s.dialEtcd(st.Self.Address)
		if err != nil {
			return nil, nil, err
		}
		if s.etcd != nil {
			_ = s.etcd.Close() // its requests fail
		}
		s.etcd, s.etcdSeat = etcd, st.Seat.ID
	}
	return s.etcd, st, nil
}

// note remembers how a kind of background work has ended, and logs a problem when it is new.
func (s *service) note(ctx context.Context, work string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil || ctx.Err() != nil {
		delete(s.problems, work)
		return
	}
	if text := "can't " + work + ": " + err.Error(); text != s.problems[work] {
		s.problems[work] = text
		s.Logger.Warn("can't "+work+"; retrying", "err", err)
	}
}

// repeat does background work until ctx ends.
func (s *service) repeat(ctx context.Context, work string, pause time.Duration, f func(context.Context) error) {
	for wait.Sleep(ctx, s.paced(pause)) == nil {
		s.note(ctx, work, f(ctx))
	}
}

func (s *service) routes() http.Handler {
	mux := http.NewServeMux()
	handle(mux, pathClock, s.clock)
	handle(mux, pathCheck, s.check)
	handle(mux, pathJoin, s.admit)
	handle(mux, pathHello, s.hello)
	handle(mux, pathPlan, s.plan)
	handle(mux, pathInvite, asAdmin(s, s.invite))
	handle(mux, pathHosts, asAdmin(s, s.list))
	handle(mux, pathPolicy, asAdmin(s, s.setPolicy))
	handle(mux, pathBackupTarget, asAdmin(s, s.setBackupTarget))
	handle(mux, pathDismiss, asAdmin(s, s.dismiss))
	handle(mux, pathYield, asAdmin(s, s.yield))
	handle(mux, pathKeep, asAdmin(s, s.keep))
	mux.HandleFunc("POST "+pathSnapshot, s.stream(s.openSnapshot))
	mux.HandleFunc("POST "+pathBackup, s.stream(s.openBackup))
	s.accessRoutes(mux)
	return mux
}

func handle[Request, Answer any](mux *http.ServeMux, path string, f func(*http.Request, Request) (Answer, error)) {
	mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		var request Request
		if err := json.NewDecoder(io.LimitReader(r.Body, maxMessage)).Decode(&request); err != nil {
			fail(w, refuse("", "the request is not valid: %s", err))
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), etcdTimeout)
		defer cancel()
		answer, err := f(r.WithContext(ctx), request)
		if err != nil {
			fail(w, err)
			return
		}
		_ = json.NewEncoder(w).Encode(answer) // the caller notices
	})
}

func fail(w http.ResponseWriter, err error) {
	why, status := &refusal{Text: err.Error()}, http.StatusServiceUnavailable
	if refused, ok := errors.AsType[*refusal](err); ok {
		why, status = refused, http.StatusConflict
	}
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(why) // the caller notices
}

// caller returns the host that has sent a request. Its certificate may have expired.
func (s *service) caller(r *http.Request) (peer, error) {
	ca, err := s.readCertificate(machine.CAFile)
	if err != nil {
		return peer{}, err
	}
	p, err := hostOf(r.TLS.PeerCertificates, ca)
	if err != nil {
		return p, refuse("", "the caller is refused: %s", err)
	}
	return p, s.checkCaller(r, p)
}

// asAdmin lets only the present hosts of the cluster call a function of a member.
func asAdmin[Request, Answer any](s *service, f func(context.Context, *registry, Request) (Answer, error)) func(*http.Request, Request) (Answer, error) {
	return func(r *http.Request, request Request) (none Answer, _ error) {
		p, err := s.caller(r)
		if err != nil {
			return none, err
		}
		etcd, _, err := s.registry()
		if err != nil {
			return none, err
		}
		all, err := etcd.read(r.Context())
		if err != nil {
			return none, err
		}
		if !all.knows(p) {
			return none, refuse("run the command on another host", "%s is not a host of this cluster", p.name)
		}
		return f(r.Context(), etcd, request)
	}
}

func (s *service) clock(*http.Request, struct{}) (clock, error) {
	st, err := s.load()
	if err != nil {
		return clock{}, err
	}
	return clock{s.now(), st.Self.EtcdPort}, nil
}

func (s *service) hello(r *http.Request, g greeting) (hello, error) {
	if _, err := s.caller(r); err != nil {
		return hello{}, err
	}
	st, err := s.load()
	if err != nil {
		return hello{}, err
	}
	if from, err := netip.ParseAddrPort(r.RemoteAddr); err == nil && g.Generation > st.Generation {
		s.client.restored.Store(new(from.Addr().Unmap()))
	}
	answer := hello{Name: st.Self.Name, Hostname: s.Machine.Hostname, Version: s.Version, Generation: st.Generation, Peers: st.Peers, Serving: st.Seat.Serving, HasAuthority: s.hasAuthority()}
	if own, err := s.readCertificate(machine.AdminPair + ".crt"); err == nil {
		answer.Expires = own.NotAfter
	}
	if ca, err := s.Machine.Read(machine.EtcdCAFile); err == nil && st.Seat.Serving {
		answer.EtcdAuthority = hashOf(ca)
	}
	if saved := s.backups(); len(saved) > 0 {
		answer.LastBackup = saved[0].Time
	}
	if node, err := s.Machine.Read(machine.PodFile); err == nil {
		answer.PodStays, answer.Node = true, string(node)
	}
	answer.CutOff, answer.Unshared = s.Machine.Has(machine.CutOffFile), s.unshared()
	s.mu.Lock()
	defer s.mu.Unlock()
	answer.Problem = strings.Join(slices.Sorted(maps.Values(s.problems)), "; ")
	return answer, nil
}
