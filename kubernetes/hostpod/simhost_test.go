package hostpod

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cluster/seats"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/openapi"
)

// The simulation's machines, and what a pod's code calls in them: the commands follow those of `graven cluster`.

var errRequest = errors.New("the request has failed")

// box is a machine.
type box struct {
	hostname   string
	address    netip.Addr
	isOn       bool
	neverJoins bool      // another program has a port
	cutUntil   time.Time // it can't reach Kubernetes
	folder
}

// folder is what a new installation loses.
type folder struct {
	standing manager.Standing
	files    map[string][]byte
	pool     string // the ID of its daemon
	label    string // the node in the agent's settings
}

func (b *box) leave() { b.standing = manager.Standing{} }

// simContainer is a run of a pod's code. It is its Host and its Machine.
type simContainer struct {
	w      *world
	box    *box
	pod    *simPod
	random *rand.Rand // its own, since several containers may wake at once
	cancel context.CancelFunc

	isKilled, hasServed bool
	hasExpired          bool // the token that kubelet has given it
	stays, cutOff       []byte
	warned              time.Time // by the last status that was not safe
	agentAt             time.Time // when its agent runs
	label               string    // of its agent
}

func (w *world) start(b *box, p *simPod) {
	ctx, cancel := context.WithCancel(context.Background())
	c := &simContainer{w: w, box: b, pod: p, cancel: cancel, label: b.label, agentAt: w.within(5 * time.Second)}
	c.random = rand.New(rand.NewPCG(w.random.Uint64(), 0))
	w.containers = append(w.containers, c)
	k := &kube.Client{URL: "http://127.0.0.1", HTTP: &http.Client{Transport: kubeAPI{c}}, Namespace: "graven"}
	k.Token = func() (string, error) { return "kubelet's", nil }
	pod := New(Options{
		Host: c, Machine: c, Kube: k, Name: p.Name, Secret: "graven-csi", ForgetAfter: forgetAfter,
		Cluster: c.run, Logger: w.logger.With("node", p.node),
		API: func() (*openapi.ClientWithResponses, error) {
			return openapi.NewClientWithResponses(k.URL, openapi.WithHTTPClient(&http.Client{Transport: gravenAPI{c}}))
		},
		Serving: func() error { return c.now(func() error { c.hasServed = true; return nil }) },
	})
	w.running.Go(func() {
		pod.Run(ctx)
		_ = c.now(func() error { w.stopped(c); return nil })
	})
}

func (c *simContainer) signal() {
	if c != nil {
		c.cancel()
	}
}

func (w *world) kill(c *simContainer) {
	if c != nil {
		c.isKilled = true
		c.cancel()
		c.pod.isReady, c.pod.startsAt = false, w.within(10*time.Second)
		w.containers = slices.DeleteFunc(w.containers, func(other *simContainer) bool { return other == c })
	}
}

// now changes or reads the world, unless the container is killed: then its goroutine ends.
func (c *simContainer) now(do func() error) error {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	if c.isKilled {
		runtime.Goexit()
	}
	return do()
}

// call is a request. It takes some time, and may fail before or after it has worked.
func (c *simContainer) call(ctx context.Context, to string, do func() error) error {
	var limit time.Duration
	var fails, works bool
	_ = c.now(func() error {
		limit, works = 30*time.Millisecond, true
		if time.Now().Before(c.w.flakyUntil[to]) && c.random.IntN(5) == 0 {
			limit, fails, works = 4*time.Second, c.random.IntN(3) > 0, c.random.IntN(2) == 0
		}
		return nil
	})
	if err := wait.Sleep(ctx, 1+time.Duration(c.random.Int64N(int64(limit)))); err != nil {
		return c.now(func() error { return err })
	}
	return c.now(func() error {
		if !fails {
			return do()
		}
		if works {
			_ = do() // the answer is lost
		}
		return errRequest
	})
}

// ask is a request to the cluster.
func (c *simContainer) ask(ctx context.Context, do func() error) error {
	return c.call(ctx, "graven", func() error {
		if !c.w.works() {
			return errors.New("etcd has no majority")
		}
		return do()
	})
}

func locked[T any](c *simContainer, get func() T) (value T) {
	_ = c.now(func() error { value = get(); return nil })
	return value
}

func (c *simContainer) Standing() (manager.Standing, error) {
	return locked(c, func() manager.Standing {
		if c.box.standing.Stage == manager.Outside {
			return manager.Standing{Name: c.box.hostname}
		}
		return c.box.standing
	}), nil
}

func (c *simContainer) List(ctx context.Context) (all manager.Cluster, _ error) {
	err := c.ask(ctx, func() error {
		for _, h := range c.w.hosts {
			one := manager.Listed{Name: h.name, Daemon: h.daemon, State: manager.StateRemoved}
			if h.isHost() {
				one.State, one.Address, one.Seat = manager.StateDown, h.address, h.seat
				if there := c.w.manager(h); there != nil {
					one.State, one.Node, one.CutOff = manager.StateUp, string(there.stays), there.cutOff != nil
				}
			} else if h.token != "" {
				one.State, one.Daemon = manager.StateInvited, ""
			}
			all.Hosts = append(all.Hosts, one)
		}
		return nil
	})
	slices.SortFunc(all.Hosts, func(a, b manager.Listed) int { return strings.Compare(a.Name, b.Name) })
	return all, err
}

func (c *simContainer) InviteAgain(ctx context.Context, name string) (i manager.Invitation, _ error) {
	err := c.ask(ctx, func() error {
		if c.w.host(name) == nil {
			c.w.hosts = append(c.w.hosts, &simHost{name: name})
		}
		h := c.w.host(name)
		if h.isHost() && c.w.manager(h) != nil {
			return errors.New(name + " can't be replaced: it is up")
		}
		h.token = c.w.newName(name + "/")
		i.Token = h.token
		return nil
	})
	return i, err
}

func (c *simContainer) Leave(context.Context, bool) error {
	return c.now(func() error { c.box.leave(); return nil })
}

func (c *simContainer) OtherPodStays(context.Context) (bool, error) {
	return locked(c, func() bool {
		return slices.ContainsFunc(c.w.hosts, func(h *simHost) bool {
			there := c.w.manager(h)
			return there != nil && there != c && there.stays != nil
		})
	}), nil
}

func (*simContainer) ClientIsDue(pair identity.PEM) bool { return pair.Cert == nil }

func (*simContainer) IssueClient(string, ...string) (identity.PEM, error) {
	return identity.PEM{Cert: []byte("certificate"), Key: []byte("key")}, nil
}

func (*simContainer) CertificateNames(context.Context) ([]string, error)  { return nil, nil }
func (*simContainer) SetCertificateNames(context.Context, []string) error { return nil }
func (*simContainer) Lacks(manager.Secret, []byte) bool                   { return false }

func (*simContainer) GiveSecret(context.Context, manager.Secret, []byte) ([]string, error) {
	return nil, nil
}

func (c *simContainer) Has(name string) bool {
	_, err := c.Read(name)
	return err == nil
}

func (c *simContainer) Read(name string) ([]byte, error) {
	content := locked(c, func() []byte {
		switch name {
		case machine.PodFile:
			return c.stays
		case machine.CutOffFile:
			return c.cutOff
		}
		return c.box.files[name]
	})
	if content == nil {
		return nil, fs.ErrNotExist
	}
	return content, nil
}

func (c *simContainer) set(name string, content []byte) error {
	return c.now(func() error {
		switch name {
		case machine.PodFile:
			c.stays = content
		case machine.CutOffFile:
			c.cutOff = content
		default:
			c.box.files[name] = content
		}
		return nil
	})
}

func (c *simContainer) Write(name string, _ machine.Readers, content []byte) error {
	return c.set(name, append([]byte{}, content...))
}

func (c *simContainer) Remove(names ...string) error { return c.set(names[0], nil) }

func (c *simContainer) HasData([]string) bool {
	return locked(c, func() bool { return c.box.pool != "" })
}

func (c *simContainer) CheckAddress(address netip.Addr) error {
	if locked(c, func() bool { return address != c.box.address }) {
		return fault.Invalidf("this host does not have the address %s", address)
	}
	return nil
}

func (*simContainer) ExamineDisk(string) (machine.Disk, error)  { return machine.Disk{}, nil }
func (*simContainer) Prepare() error                            { return nil }
func (*simContainer) Start(context.Context, machine.Unit) error { return nil }

func (c *simContainer) Label(string) (string, error) {
	return locked(c, func() string { return c.box.label }), nil
}

func (c *simContainer) SetLabel(_ context.Context, _, value string) error {
	return c.now(func() error { c.box.label = value; return nil })
}

func (c *simContainer) Restart(context.Context, machine.Unit) error {
	return c.now(func() error {
		c.w.checkMayStop(c)
		c.w.stopAgent(c.box)
		c.label, c.agentAt = c.box.label, c.w.within(5*time.Second)
		return nil
	})
}

// run is a command of `graven cluster`. It can be cut off between its steps.
func (c *simContainer) run(ctx context.Context, input string, args ...string) error {
	for _, arg := range args {
		if node, ok := strings.CutPrefix(arg, labels.Node+"="); ok {
			_ = c.now(func() error { c.box.label, c.label = node, node; return nil })
		}
	}
	switch args[0] {
	case "init":
		return c.found(ctx)
	case "join":
		return c.join(ctx, input, slices.Contains(args, "--keep-data"))
	case "remove":
		return c.remove(ctx, args[1])
	}
	if args[2] == "--end" {
		return c.maintain(ctx, 0)
	}
	lasts, err := time.ParseDuration(args[3])
	isForced := slices.Contains(args, "--force")
	if err == nil && !isForced {
		err = c.checkObstacle(ctx)
	}
	if err == nil {
		err = c.maintain(ctx, lasts)
	}
	if err == nil && !isForced {
		err = c.checkObstacle(ctx)
	}
	return err
}

func (c *simContainer) maintain(ctx context.Context, lasts time.Duration) error {
	return c.ask(ctx, func() error {
		d := c.w.daemon(c.box.standing.Daemon)
		if d == nil {
			return errors.New("no such daemon")
		}
		d.maintenance, d.isExpected = time.Now().Add(lasts), false
		return nil
	})
}

func (c *simContainer) checkObstacle(ctx context.Context) error {
	return c.ask(ctx, func() error {
		if why := apicall.ObstacleIn(c.w.status(), c.box.standing.Daemon); why != "" {
			return errors.New(why)
		}
		return nil
	})
}

func (c *simContainer) enter(h *simHost) {
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("authority")})
	c.box.standing = manager.Standing{
		Stage: manager.Inside, Name: h.name, Daemon: h.daemon, Address: h.address, Authority: authority,
	}
}

func (c *simContainer) found(ctx context.Context) error {
	b := c.box
	_ = c.now(func() error {
		b.standing = manager.Standing{Stage: manager.Founding, Name: b.hostname, Address: b.address}
		return nil
	})
	return c.call(ctx, "graven", func() error {
		if len(c.w.hosts) > 0 {
			c.w.fail("%s founds a second cluster", b.hostname)
		}
		h := &simHost{name: b.hostname, daemon: b.hostname, address: b.address, seat: seats.Voter}
		c.w.hosts = append(c.w.hosts, h)
		c.enter(h)
		return nil
	})
}

// checkJoin has the rules by which a member admits a host.
func (c *simContainer) checkJoin(h *simHost, token string, keepsData bool) error {
	b, w := c.box, c.w
	holder := find(w.hosts, func(o *simHost) bool {
		return o != h && o.address == b.address && (o.isHost() || o.seat != seats.None)
	})
	switch {
	case b.neverJoins:
		return errors.New("a port is in use")
	case b.pool != "" && !keepsData:
		return errors.New("the pool has data")
	case h.name != b.hostname && !strings.HasPrefix(b.pool+"-", h.name+"-"):
		return fmt.Errorf("this host is named %s, and the token is for %s", b.hostname, h.name)
	case h.token != token:
		return errors.New("the cluster does not know this token")
	case holder != nil:
		return fmt.Errorf("%s is the address of the host %s", b.address, holder.name)
	}
	return nil
}

func (c *simContainer) join(ctx context.Context, token string, keepsData bool) error {
	b, w := c.box, c.w
	name, _, _ := strings.Cut(token, "/")
	var joined simHost
	var replaced string
	err := c.ask(ctx, func() error {
		h := w.host(name)
		if err := c.checkJoin(h, token, keepsData); err != nil {
			return err
		}
		b.standing = manager.Standing{Stage: manager.Joining, Name: name, Address: b.address}
		if h.isHost() {
			replaced = h.daemon
		}
		if b.pool != "" && !w.gone[b.pool] {
			h.daemon = b.pool
		} else if h.daemon == "" {
			h.daemon = name
		} else {
			h.daemon = w.newName(name + "-")
		}
		h.address, h.seat, h.isRemoved, h.token = b.address, seats.None, false, ""
		joined = *h
		return nil
	})
	if err != nil {
		return err
	}
	_ = c.now(func() error { c.enter(&joined); return nil })
	if err := wait.Sleep(ctx, 4*time.Second); err != nil || replaced == "" || replaced == joined.daemon {
		return err
	}
	if c.random.IntN(2) == 0 { // or else it is refused
		_ = c.ask(ctx, func() error { return w.giveUp(replaced) }) // the command only warns
	}
	return nil
}

func (c *simContainer) remove(ctx context.Context, name string) error {
	w := c.w
	err := c.ask(ctx, func() error {
		if h := w.host(name); w.manager(h) == nil {
			w.checkMayGiveUp(h)
			return w.giveUp(h.daemon)
		}
		return errors.New(name + " is not lost: it answers")
	})
	if err != nil {
		return err
	}
	return c.ask(ctx, func() error {
		h := w.host(name)
		h.isRemoved, h.token = true, ""
		return nil
	})
}
