package manager

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/fault"
)

const (
	dialTimeout  = 3 * time.Second
	helloTimeout = 2 * time.Second
	callTimeout  = 10 * time.Second
)

// client sends requests to managers, from the host's own address and never through a proxy.
type client struct {
	http  *http.Client
	port  uint16
	state func() (*state, error)
	// restored is a host that has told of a later generation. It may be none of the peers.
	restored atomic.Pointer[netip.Addr]
}

func (h *Host) newClient(t trust, from netip.Addr, anyTime bool) *client {
	return &client{port: h.Machine.Ports.Manager, state: h.load, http: &http.Client{Transport: checking{h, &http.Transport{
		IdleConnTimeout: time.Minute,
		DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			to, err := netip.ParseAddrPort(address)
			if err != nil {
				return nil, err
			}
			return (&tls.Dialer{NetDialer: dialerFrom(from), Config: t.config(to.Addr(), anyTime)}).DialContext(ctx, network, address)
		},
	}}}}
}

func dialerFrom(address netip.Addr) *net.Dialer {
	return &net.Dialer{Timeout: dialTimeout, LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(address, 0))}
}

func (c *client) close() { c.http.CloseIdleConnections() }

// open sends a request, and returns the body of a successful answer.
func (c *client) open(ctx context.Context, to netip.Addr, path string, request any) (io.ReadCloser, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+netip.AddrPortFrom(to, c.port).String()+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	rsp, err := c.http.Do(r)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, fmt.Errorf("the manager at %s: %w", r.Host, failed.Err)
	}
	if err != nil {
		return nil, err
	}
	if rsp.StatusCode == http.StatusOK {
		return rsp.Body, nil
	}
	defer rsp.Body.Close()
	var why refusal
	if json.NewDecoder(io.LimitReader(rsp.Body, maxMessage)).Decode(&why) == nil && rsp.StatusCode == http.StatusConflict {
		return nil, refuse(why.Hint, "%s", why.Text)
	}
	return nil, fmt.Errorf("the manager at %s: %s", r.Host, cmp.Or(why.Text, rsp.Status))
}

func call[T any](ctx context.Context, c *client, to netip.Addr, path string, request any) (answer T, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	body, err := c.open(ctx, to, path, request)
	if err != nil {
		return answer, err
	}
	defer body.Close()
	b, err := io.ReadAll(io.LimitReader(body, maxMessage))
	if err == nil {
		err = json.Unmarshal(b, &answer)
	}
	if err != nil {
		return answer, fmt.Errorf("the answer of the manager at %s: %w", to, err)
	}
	return answer, nil
}

// survey holds the answers of the managers that are up.
type survey map[netip.Addr]hello

func (c *client) survey(ctx context.Context, hosts []netip.Addr) survey {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	var own greeting
	if st, err := c.state(); err == nil {
		own.Generation = st.Generation
	}
	answers := survey{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, to := range hosts {
		asking.Go(func() {
			if answer, err := call[hello](ctx, c, to, pathHello, own); err == nil {
				mu.Lock()
				defer mu.Unlock()
				answers[to] = answer
			}
		})
	}
	asking.Wait()
	return answers
}

// findMembers surveys a host's peers. If none is a member any more, it also asks the peers' peers.
func (c *client) findMembers(ctx context.Context, st *state) survey {
	hosts := st.Peers
	if restored := c.restored.Swap(nil); restored != nil {
		hosts = append(slices.Clone(hosts), *restored)
	}
	s := c.survey(ctx, hosts)
	if len(s.members(st)) > 0 {
		return s
	}
	more := map[netip.Addr]bool{}
	for _, answer := range s {
		for _, p := range answer.Peers[:min(len(answer.Peers), maxPeers)] {
			if !slices.Contains(st.Peers, p) {
				more[p] = true
			}
		}
	}
	maps.Copy(s, c.survey(ctx, slices.Collect(maps.Keys(more))))
	return s
}

// membersSoon returns members for a command. It waits for hosts that are off only if fewer than two members answer at once.
func (c *client) membersSoon(ctx context.Context, st *state) []netip.Addr {
	soon, cancel := context.WithTimeout(ctx, helloTimeout/10)
	defer cancel()
	if members := c.survey(soon, st.Peers).members(st); len(members) > 1 {
		return members
	}
	for range 3 { // a busy member may miss a greeting
		if members := c.findMembers(ctx, st).members(st); len(members) > 0 {
			return members
		}
	}
	return nil
}

func (s survey) generation() (latest int64) {
	for _, answer := range s {
		latest = max(latest, answer.Generation)
	}
	return latest
}

// members returns the voting members of the latest generation, the host itself first.
func (s survey) members(st *state) (all []netip.Addr) {
	latest := max(s.generation(), st.Generation)
	for address, answer := range s {
		if answer.Serving && answer.Generation == latest {
			all = append(all, address)
		}
	}
	if i := slices.Index(all, st.Self.Address); i > 0 {
		all[0], all[i] = all[i], all[0]
	}
	return all
}

// errNoMember means that no member's manager has answered.
var errNoMember = errors.New("no member of etcd answers")

const noMemberHint = "start the members' hosts, and look at `journalctl -u graven-manager -u graven-etcd` there; if most members are permanently lost, see `graven cluster restore --help`"

// callAny sends a request to one member after the other, until one answers or refuses it.
func callAny[T any](ctx context.Context, c *client, members []netip.Addr, path string, request any) (answer T, err error) {
	err = errNoMember
	for _, to := range members {
		if answer, err = call[T](ctx, c, to, path, request); err == nil || isRefusal(err) {
			return answer, err
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return answer, context.Cause(ctx)
	}
	return answer, fault.WithHint(err, noMemberHint)
}

// ask sends a command's request to the cluster.
func ask[T any](ctx context.Context, h *Host, path string, request any) (answer T, err error) {
	st, err := h.loadJoined()
	if err == nil {
		err = h.checkAddress(st)
	}
	if err != nil {
		return answer, err
	}
	c := h.newClient(h.ownTrust(), st.Self.Address, false)
	defer c.close()
	return callAny[T](ctx, c, c.membersSoon(ctx, st), path, request)
}
