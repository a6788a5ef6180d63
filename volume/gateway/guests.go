package gateway

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"syscall"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway/control"
	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// NoGuest refuses a command that would change or delete a volume's disk under a guest, or under an attached disk, that has no gateway at the moment.
// It leaves a volume that a gateway serves to the command, which names that gateway; predecessor is the ID of a
// writer that has crashed with its lease, or "".
func (c *Cluster) NoGuest(v *openapi.Volume, predecessor string) error {
	if v.Publication != nil {
		return errPublished(v)
	}
	if c.Owner != nil || v.State == openapi.VolumeDeleting || hasGateway(v, predecessor) {
		return nil
	}
	err := control.NoGuest(v, func(e hostlist.Entry) hostlist.Sight { return findClients(v, e, c.Hostname) })
	guest, ok := errors.AsType[*control.GuestError](err)
	switch {
	case !ok:
		return err
	case guest.Use == hostlist.Migrating:
		return fault.WithHint(fault.Mark(err, ErrInUse), "stop the guest and both gateways; then, or if the target is lost, run `graven volume release %s --hostname %s`, and repeat the command",
			v.Name, words.Shell(guest.Host))
	}
	return fault.WithHint(fault.Mark(err, ErrInUse), "stop the guest or detach the disk there; then, or if that host is lost, run `graven volume release %s --hostname %s`, and repeat the command",
		v.Name, words.Shell(guest.Host))
}

// Unused is NoGuest for a change that does not open the volume. It refuses a served volume itself, with the server's
// error: by the time of the request, the gateway may have ended under its guest.
func (c *Cluster) Unused(v *openapi.Volume) error {
	if !c.servesGuests(v, "") {
		return c.NoGuest(v, "")
	}
	w := v.Log.Writer
	return apicall.VolumeHint(&openapi.ProblemError{Problem: openapi.Problem{
		Type: openapi.ProblemLogInUse, Title: "The log is in use", Status: http.StatusConflict, Writer: w,
		Detail: fmt.Sprintf("log %s is in use by writer %s (host %s, pid %d, epoch %d)", v.Log.LogID, w.WriterID, w.Host, w.PID, w.Epoch),
	}})
}

// servesGuests reports whether NoGuest leaves the volume's guests unchecked because of a gateway.
func (c *Cluster) servesGuests(v *openapi.Volume, predecessor string) bool {
	return c.Owner == nil && v.Publication == nil && v.State != openapi.VolumeDeleting && hasGateway(v, predecessor) && len(v.Hosts) > 0 // only a listed host has guests
}

func hasGateway(v *openapi.Volume, predecessor string) bool {
	w := v.Log.Writer
	return w != nil && w.Name == control.GatewayName && w.WriterID != predecessor
}

// checkRewrite is MayRewrite before an open. Like Unused, it refuses a served volume itself.
func (g *Gateway) checkRewrite(ctx context.Context) error {
	v, predecessor := &g.Record, g.lock.Last(g.Record.VolumeID).WriterID
	if err := g.MayRewrite(v, predecessor); err != nil || !g.servesGuests(v, predecessor) {
		return err
	}
	return g.inUse(ctx, InUsef("volume %s is served by %s", v.Name, apicall.WriterName(v.Log.Writer)))
}

// MayRewrite is NoGuest for a command that changes the disk's contents.
func (c *Cluster) MayRewrite(v *openapi.Volume, predecessor string) error {
	if err := notAttached(v); err != nil {
		return err
	}
	return c.NoGuest(v, predecessor)
}

// checkNoGuest keeps a program from opening a volume under a guest. A takeover overrules the guests of other hosts, but not those of this host.
func (s *Server) checkNoGuest() error {
	v := &s.record
	if !s.o.Takeover {
		return s.c.MayRewrite(v, s.at.lock.Last(v.VolumeID).WriterID)
	}
	w := v.Log.Writer
	unseen := w != nil && w.Name == control.GatewayName && w.Host == s.c.Hostname
	var sockets []string
	i := slices.IndexFunc(v.Hosts, func(e openapi.VolumeHost) bool { return e.Host == s.c.Hostname })
	if i >= 0 && v.Hosts[i].Socket != "" {
		sockets = []string{v.Hosts[i].Socket}
	} else if i >= 0 || unseen {
		sockets = []string{socket.Default(v.Name), socket.OfUnit(v.Name)}
	}
	for _, path := range sockets {
		r, err := socket.ReadRecord(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return InUsef("volume %s may have a guest on this host, and the lock file of %s can't be read (%v): run as the gateway's user, or stop the gateway and release the volume", v.Name, path, err)
		}
		r.Clients = slices.DeleteFunc(r.Clients, func(p serving.Process) bool { return p.PID == r.PID && !r.ServesOnly }) // a program ends with its gateway
		if r.VolumeID == v.VolumeID && r.HasClients() {
			return localGuest(v)
		}
		unseen = unseen && r.VolumeID != v.VolumeID
	}
	if unseen {
		return InUsef("volume %s is served by process %d on this host, whose clients this process can't see: stop that gateway, or wait until its lease has expired", v.Name, w.PID)
	}
	return notAttached(v)
}

func localGuest(v *openapi.Volume) error { return InUsef("volume %s has a guest on this host", v.Name) }

// notAttached refuses a command that changes a volume's contents under a disk of this host, whose cache would then damage them.
func notAttached(v *openapi.Volume) error {
	if r, _ := socket.DiskOf(v.Name).Record(); r.VolumeID != v.VolumeID || r.Lost != "" {
		return nil
	}
	return fault.WithHint(InUsef("volume %s is attached to this host", v.Name), "unmount it, and run `graven volume detach %s` first; add --force if it hangs", v.Name)
}

// findClients looks for the clients of an entry in the lock file of its gateway, which is only on that host.
func findClients(v *openapi.Volume, e hostlist.Entry, host string) hostlist.Sight {
	sockets := []string{e.Socket}
	if e.Socket == "" { // a command has made the entry
		sockets = []string{socket.Default(v.Name), socket.OfUnit(v.Name)}
	}
	// A restart of the host has ended all clients, and removed the file. An entry that was kept by an unknown socket may be anywhere.
	ended := e.Host == host && (e.Socket != "" || !e.Kept)
	for _, path := range sockets {
		switch r, err := socket.ReadRecord(path); {
		case err != nil:
			ended = ended && errors.Is(err, fs.ErrNotExist)
		case r.VolumeID != v.VolumeID, r.Entry != e.ID && e.Host != host:
		case r.HasClients():
			return hostlist.Running
		case r.Entry == e.ID && e.Socket != "":
			return hostlist.Ended
		}
	}
	if ended {
		return hostlist.Ended
	}
	return hostlist.Unseen
}

// WasKilledHere reports whether the volume's log has the lease of a command on this host that no longer runs.
func WasKilledHere(v *openapi.Volume) bool {
	w := v.Log.Writer
	if w == nil || w.Name != apicall.CommandWriter || v.State != openapi.VolumeServed {
		return false
	}
	path, err := socket.Path("", v.Name)
	if err != nil {
		return false
	}
	r, err := socket.ReadRecord(path)
	return err == nil && r.WriterID == w.WriterID && errors.Is(syscall.Kill(int(w.PID), 0), syscall.ESRCH)
}

func errPublished(v *openapi.Volume) error {
	return fault.WithHint(InUsef("volume %s is published", v.Name), "stop its clients, and run `graven volume unpublish %s`", v.Name)
}
