package publisher

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/network/localuser"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/nvmetarget"
)

// settingPause is the time between two looks at the listener's setting, and between two reports of the paths.
const settingPause = time.Second

// NVMe says where an agent accepts NVMe hosts. The zero value is nowhere.
type NVMe struct {
	Listen string // HOST:PORT
	// Advertise is what discovery names if Listen has all addresses.
	Advertise netip.Addr
}

// portal runs the target while its setting says so. It follows that setting without a restart, because a cluster turns
// it on for all agents at once, and their logs must go on.
type portal struct {
	*Options
	target *nvmetarget.Target
	begun  chan struct{} // closed when run has followed the setting once

	mu      sync.Mutex
	report  *openapi.ReportedTarget // nil without a listener; never changed
	changed chan struct{}           // closed and replaced
}

func newPortal(o *Options, r *routes) *portal {
	target := nvmetarget.New(nvmetarget.Options{Mappings: mappings{r, o.API}, Logger: o.Logger, Counts: o.NVMeCounts})
	return &portal{Options: o, target: target, begun: make(chan struct{}), changed: make(chan struct{})}
}

// run works until ctx ends. A wrong setting leaves the listener as it is, and a listener that fails is tried again:
// neither may stop an agent that has replicas.
func (p *portal) run(ctx context.Context) {
	var present, before NVMe
	var address, said string
	stop := func() {}
	defer func() { stop() }()
	begin := sync.OnceFunc(func() { close(p.begun) })
	defer begin()
	for isFirst := true; p.NVMe != nil; isFirst = false {
		wanted, err := p.NVMe()
		isSteady := isFirst || wanted == before // an editor may have emptied the file for a moment
		if before = wanted; err == nil && isSteady && wanted != present {
			stop()
			if stop, address, err = p.listen(ctx, wanted); err != nil {
				wanted = NVMe{}
			}
			present = wanted
		}
		if why := fmt.Sprint(err); why != said && err != nil {
			p.Logger.Error("can't follow the setting nvme-listen; retrying", "err", err)
		}
		said = fmt.Sprint(err)
		p.update(address)
		begin()
		if wait.Sleep(ctx, settingPause) != nil {
			return
		}
	}
}

// listen returns the address for discovery, or "" without a listener.
func (p *portal) listen(ctx context.Context, at NVMe) (stop func(), address string, _ error) {
	if at.Listen == "" {
		p.Logger.Warn("no longer serving mapped volumes over NVMe/TCP")
		return func() {}, "", nil
	}
	ln, err := net.Listen("tcp", at.Listen)
	if err != nil {
		return func() {}, "", err
	}
	if p.TLS == nil { // NVMe has no text for a refusal, so only the log has the cause
		ln = localuser.Guard{Logger: p.Logger}.Listener(ln)
	}
	bound, _ := netip.ParseAddrPort(ln.Addr().String()) // that of a TCP listener is valid
	if bound.Addr().IsUnspecified() {
		bound = netip.AddrPortFrom(at.Advertise, bound.Port())
	}
	p.Logger.Info("serving mapped volumes over NVMe/TCP", "addr", bound)
	return wait.Background(ctx, func(ctx context.Context) { p.target.Serve(ctx, ln) }), bound.String(), nil
}

func (p *portal) update(address string) {
	var next *openapi.ReportedTarget
	if address != "" {
		next = &openapi.ReportedTarget{Address: address}
		paths := p.target.Paths()
		for _, id := range slices.Sorted(maps.Keys(paths)) {
			next.Paths = append(next.Paths, openapi.ReportedPath{MappingID: id, State: paths[id]})
		}
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if !reflect.DeepEqual(next, p.report) {
		close(p.changed)
		p.report, p.changed = next, make(chan struct{})
	}
}

// now returns what the agent announces, and a channel that is closed when that is outdated.
func (p *portal) now() (*openapi.ReportedTarget, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.report, p.changed
}
