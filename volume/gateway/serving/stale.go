package serving

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/hostlist"
)

// judge leaves the clients behind if the disk may have changed since they were served, and reports whether it has done so.
func (g *Gateway) judge(f hostlist.Gateway, s *State) (stale bool) {
	stale = f.Stale(g.clients.recall().Claim, s.Tenure, s.List, s.Writer)
	if stale && f.Used {
		if s.Rewritten {
			g.o.Logger.Warn("a command has changed the disk under its clients here: they get errors from now on")
		} else {
			g.o.Logger.Info("the volume has left this host or this socket: its clients here get errors from now on", "other_host", s.Last)
		}
		g.clients.leaveBehind()
	}
	if stale && !g.away {
		g.clients.change(func(m *Memory) { m.Departures, m.Claim.Holder = m.Departures+1, "" })
	}
	g.away = stale
	return stale
}

// hasTenure reports whether only writers that don't change the disk have opened the log since this gateway has.
func (g *Gateway) hasTenure(s *State) bool {
	return !s.Rewritten && g.clients.recall().Claim.Holds(s.Tenure)
}

// holder returns the name under which the gateways on this socket open the log. It is stored before its first use, so the next gateway
// recognizes an open whose answer was lost.
func (g *Gateway) holder() string {
	return g.clients.change(func(m *Memory) { m.Claim.Holder = cmp.Or(m.Claim.Holder, uuid.NewString()) }).Claim.Holder
}

// Granted records an epoch that the control plane has granted. [Options.Open] calls it before it fences the log's replicas.
func (g *Gateway) Granted(epoch uint64) {
	g.clients.change(func(m *Memory) { m.Claim.Epoch = epoch })
}

// forgetUnseen admits clients whose process can't be seen again. Only a command that comes after one of them was left behind says
// that this client has stopped.
func (g *Gateway) forgetUnseen() {
	g.clients.change(func(m *Memory) { m.Clients = slices.DeleteFunc(m.Clients, isUnknownLeft) })
}

// checkUnseen returns an error if a client whose process can't be seen was left behind.
func (g *Gateway) checkUnseen() error {
	if !slices.ContainsFunc(g.clients.recall().Clients, isUnknownLeft) {
		return nil
	}
	return fmt.Errorf("volume %s was used elsewhere or changed under a client here, which may still run: stop it, then run `graven volume takeover %[1]s`", g.o.Name)
}
