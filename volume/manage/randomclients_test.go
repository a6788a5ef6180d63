package manage_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/latewrites"
	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/manage"
)

// Guests of a published volume lose their connections and repeat their writes, second programs run on their machines, and an
// operator changes the roster, the name and the contents. A guest that has lost the volume gets errors, and a guest that nobody
// has disturbed is served.
func TestRandomStaleClients(t *testing.T) {
	if testing.Short() {
		t.Skip("takes thousands of steps; TestStaleGuestNeverWrites is the short test of the rule")
	}
	t.Parallel()
	const steps = 3000
	r := &randomClients{disk: newDisk(t, small(1<<20)), rng: rand.New(rand.NewPCG(testseed.New(t), 0)), seen: map[string]int{}}
	for i := range 3 {
		r.machines = append(r.machines, &machine{name: fmt.Sprint("127.0.1.", i+1)})
	}
	t.Cleanup(func() {
		r.eachGuest(func(m *machine) { m.kill() })
		get(r.Unpublish(context.WithoutCancel(t.Context()), r.name, manage.UnpublishOptions{Force: true}))(t)
	})
	get(r.CreateSnapshot(t.Context(), r.at("s")))(t)
	r.publish(nil)
	for range steps {
		r.step(r.machines[r.rng.IntN(len(r.machines))])
	}
	for _, what := range []string{"writes", "writes after a reconnect", "gets errors", "gets errors after a reconnect"} {
		if r.seen[what] == 0 {
			t.Errorf("no guest %s", what)
		}
	}
	t.Log(r.seen)
}

type randomClients struct {
	*disk
	rng      *rand.Rand
	machines []*machine
	proxies  []openapi.Proxy
	shared   bool
	story    []string
	seen     map[string]int
}

// machine has at most one guest.
type machine struct {
	name  string
	guest *remoteGuest
}

type remoteGuest struct {
	conn      latewrites.Conn
	cut       bool   // the connection has ended, which the guest notices at its next request
	stale     string // why it must never write again
	disturbed bool   // it may have to wait for another client, or for an operator
	failed    bool   // it has got an error on its connection
	admitted  bool   // its machine, after that: only the connection keeps the guest out
}

func (m *machine) kill() {
	if m.guest != nil {
		_ = m.guest.conn.Close()
		m.guest = nil
	}
}

func (m *machine) cut() {
	if m.guest.cut = true; m.guest.admitted { // NBD can't tell it from a new guest
		m.kill()
	}
}

func (r *randomClients) eachGuest(f func(*machine)) {
	for _, m := range r.machines {
		if m.guest != nil {
			f(m)
		}
	}
}

func (r *randomClients) volume() *openapi.Volume { return get(r.Find(r.t.Context(), r.name))(r.t) }

func (r *randomClients) clients() *openapi.VolumeClients {
	if all := r.volume().Clients; all != nil {
		return all
	}
	return &openapi.VolumeClients{}
}

func (r *randomClients) tell(format string, args ...any) {
	r.story = append(r.story, fmt.Sprintf(format, args...))
}

func (r *randomClients) fail(format string, args ...any) {
	r.t.Fatalf("%s\n%s\nclients: %+v", strings.Join(r.story[max(0, len(r.story)-60):], "\n"), fmt.Sprintf(format, args...), r.clients())
}

func isActive(c openapi.VolumeClient) bool {
	return c.State == openapi.ClientWriter || c.State == openapi.ClientJoining
}

// wouldWait reports whether the roster would refuse a machine because of another client, which takes a second.
func (r *randomClients) wouldWait(m *machine) bool {
	all := r.clients().Items
	return !r.shared && slices.ContainsFunc(all, isActive) && !slices.ContainsFunc(all, func(c openapi.VolumeClient) bool { return c.Name == m.name })
}

func (r *randomClients) step(m *machine) {
	switch n := r.rng.IntN(100); {
	case n < 5:
		r.offline()
	case n < 14:
		r.command(m, r.rng.IntN(22))
	case n < 15:
		r.endGateway()
	case m.guest == nil && r.tidyUp():
	case (m.guest == nil || m.guest.stale == "") && r.wouldWait(m) && r.rng.IntN(100) > 0:
	case n < 27:
		r.secondProgram(m, n < 19)
	case m.guest == nil:
		r.start(m)
	case n < 52:
		r.tell("%s loses its connection", m.name)
		_ = m.guest.conn.Close()
		if m.cut(); n < 45 && !r.wouldWait(m) {
			r.secondProgram(m, false)
		}
	case n < 60, n < 80 && m.guest.failed:
		r.tell("the guest on %s stops", m.name)
		m.guest.conn.Disconnect()
		m.guest = nil
	default:
		r.write(m)
	}
}

// tidyUp removes the machines without a guest from the roster, and reports whether there were any.
func (r *randomClients) tidyUp() (found bool) {
	for _, c := range r.clients().Items {
		if m := r.machines[slices.IndexFunc(r.machines, func(m *machine) bool { return m.name == c.Name })]; m.guest == nil {
			must(r.t, errors.Join(r.change(openapi.ClientRelease, m), r.change(openapi.ClientAdmit, m)))
			found = true
		}
	}
	return found
}

func (r *randomClients) connect(m *machine) (latewrites.Conn, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(m.name)}}
	conn, err := latewrites.Open(get(dialer.Dial("tcp", r.proxies[r.rng.IntN(len(r.proxies))].Address))(r.t), r.name)
	if err == nil {
		r.disturb(m)
	}
	return conn, err
}

func (r *randomClients) disturb(by *machine) {
	r.eachGuest(func(m *machine) { m.guest.disturbed = m.guest.disturbed || m != by && !r.shared })
}

// put writes, and notes which guests have missed that.
func (r *randomClients) put(by *machine, conn latewrites.Conn) error {
	err := conn.Put(0, 1)
	r.eachGuest(func(m *machine) {
		if err == nil && m != by && !r.shared {
			m.guest.stale = by.name + " has written"
		}
	})
	return err
}

func (r *randomClients) start(m *machine) {
	conn, err := r.connect(m)
	if r.tell("a guest starts on %s: %v", m.name, err); err != nil {
		return
	}
	if err := r.put(m, conn); err != nil {
		r.tell("it ends: %v", err)
		conn.Disconnect()
		return
	}
	m.guest = &remoteGuest{conn: conn}
}

// secondProgram writes only while a guest is connected, or if there is none. Otherwise it would count as that guest.
func (r *randomClients) secondProgram(m *machine, writes bool) {
	conn, err := r.connect(m)
	if err == nil {
		if writes = writes && (m.guest == nil || !m.guest.cut); writes {
			err = r.put(m, conn)
		}
		if conn.Disconnect(); m.guest != nil {
			m.cut()
		}
	}
	r.tell("a second program on %s, which writes: %v: %v", m.name, writes, err)
}

// write has a guest write as QEMU does: without an answer, it reconnects and repeats the request.
func (r *randomClients) write(m *machine) {
	g, how := m.guest, ""
	err := r.put(m, g.conn)
	if err != nil && !errors.Is(err, latewrites.ErrRefused) {
		_ = g.conn.Close()
		var conn latewrites.Conn
		if conn, err = r.connect(m); err == nil {
			g.conn, g.cut, how = conn, false, " after a reconnect"
			err = r.put(m, conn)
		}
	}
	r.tell("the guest on %s writes%s: %v", m.name, how, err)
	switch g.failed = errors.Is(err, latewrites.ErrRefused); {
	case g.stale != "" && !g.failed:
		r.fail("the guest on %s gets no error, although %s", m.name, g.stale)
	case g.stale == "" && !g.disturbed && err != nil:
		r.fail("the guest on %s is refused", m.name)
	case g.failed:
		r.seen["gets errors"+how]++
	case err == nil:
		r.seen["writes"+how]++
	}
}

func (r *randomClients) change(action openapi.ClientAction, m *machine) error {
	_, err := r.ChangeClient(r.t.Context(), r.name, action, m.name)
	r.tell("%s %s: %v", action, m.name, err)
	return err
}

// command changes the roster. As the manual asks, the operator stops a guest before its machine is admitted.
func (r *randomClients) command(m *machine, n int) {
	switch g := m.guest; {
	case n < 3:
		if must(r.t, r.change(openapi.ClientEvict, m)); g != nil {
			g.stale = "it was evicted"
		}
	case n < 11 && g != nil && g.failed && !g.cut: // Pacemaker does not
		must(r.t, r.change(openapi.ClientAdmit, m))
		g.admitted = true
	case n < 11:
		m.kill()
		must(r.t, r.change(openapi.ClientAdmit, m))
	case n < 12 && g != nil && g.stale == "" && !g.disturbed && !g.cut: // a mistake
		await.Until(r.t, "the connection is reported", func() bool {
			return slices.ContainsFunc(r.clients().Items, func(c openapi.VolumeClient) bool { return c.Name == m.name && c.Connection != nil })
		})
		must(r.t, r.change(openapi.ClientRelease, m))
		g.disturbed = true
	case n < 16:
		m.kill()
		must(r.t, r.change(openapi.ClientRelease, m))
	default:
		m.kill()
		if r.disturb(m); r.change([]openapi.ClientAction{openapi.ClientTakeover, openapi.ClientJoin}[n%2], m) == nil {
			r.start(m)
		}
	}
}

func (r *randomClients) endGateway() {
	r.tell("the gateway ends")
	before := r.volume()
	sharedCluster.EndGateway(before.VolumeID)
	await.Until(r.t, "the next gateway", func() bool {
		v := r.volume()
		return v.Log.Epoch > before.Log.Epoch && v.Publication.State == openapi.PublicationServing
	})
	r.eachGuest((*machine).cut)
}

func (r *randomClients) publish(shared *bool) {
	p := get(r.Publish(r.t.Context(), r.name, manage.PublishOptions{Shared: shared}))(r.t)
	r.proxies, r.shared = p.Publication.Proxies, p.Shared
}

// offline unpublishes the volume for one command.
func (r *randomClients) offline() {
	ctx := r.t.Context()
	get(r.Unpublish(ctx, r.name, manage.UnpublishOptions{Force: true}))(r.t)
	all, shared := r.clients().Items, r.shared
	r.eachGuest(func(m *machine) {
		if slices.ContainsFunc(all, func(c openapi.VolumeClient) bool { return c.Name == m.name }) {
			m.guest.stale = "it was evicted"
		}
		m.cut()
	})
	what := []string{"nothing", "sharing", "rollback", "import", "local write", "rename", "deletion"}[r.rng.IntN(7)]
	switch r.tell("unpublished for %s", what); what {
	case "sharing":
		shared = r.rng.IntN(3) == 0
		r.eachGuest(func(m *machine) { m.guest.disturbed = true })
	case "rollback":
		get(r.Rollback(ctx, r.at("s"), manage.RollbackOptions{}))(r.t)
	case "import":
		get(r.Import(ctx, r.name, manage.Image{Reader: bytes.NewReader(filled(7, 1<<20))}, manage.ImportOptions{Replace: true}))(r.t)
	case "local write":
		r.fill(9, 0, 4096)
		get(r.RemoveHost(ctx, r.name, "h1", ""))(r.t)
	case "rename", "deletion":
		r.replace(what == "rename")
	}
	r.eachGuest(func(m *machine) {
		if what != "nothing" && what != "sharing" {
			m.guest.stale = "the disk was replaced by a " + what
		}
	})
	r.publish(&shared)
}

// replace gives the name to a new volume.
func (r *randomClients) replace(rename bool) {
	ctx, former := r.t.Context(), r.name
	if rename {
		former = newName()
		get(r.Rename(ctx, r.name, former))(r.t)
	}
	get(r.Delete(ctx, former, manage.DeleteOptions{Snapshots: true}))(r.t)
	get(r.Create(ctx, r.name, small(1<<20)))(r.t)
	get(r.CreateSnapshot(ctx, r.at("s")))(r.t)
}
