package serving

import (
	"cmp"
	"context"
	"errors"

	"github.com/gravenio/graven/internal/volumes/hostlist"
)

// ended is an error that ends the gateway.
type ended struct{ error }

func (e ended) Unwrap() error { return e.error }

// turn reads the state, and takes the step that is due. It reports whether another one may follow at once.
func (g *Gateway) turn(ctx context.Context) (again bool, err error) {
	if err := g.noticeEnd(); err != nil {
		return false, err
	}
	askers := g.askers.take() // before the state is read: a client may have come with a newer one
	s, err := g.o.Control.Hosts(ctx, "")
	if err != nil {
		return false, err
	}
	if g.fenced != nil && g.otherHost(s) == "" && !g.hasTenure(s) { // a process on this host has taken this one's place
		return false, ended{g.fenced}
	}
	g.state, g.fenced = s, nil
	g.size.Store(s.Size)
	if g.o.Throttle != nil {
		g.o.Throttle.Set(s.Limits)
	}
	if g.o.SetCompress != nil {
		g.o.SetCompress(s.Compress)
	}
	if again, err = g.take(ctx, g.facts(s, len(askers) > 0).Next(s.List, s.Writer), s, askers); again {
		return true, err
	}
	return false, errors.Join(err, g.unlessStarting(g.tendPair(ctx, s)))
}

// noticeEnd closes a volume that has ended.
func (g *Gateway) noticeEnd() error {
	if g.own == nil || !hasEnded(g.own) {
		return nil
	}
	why := g.own.Err()
	err := g.closeLog(false)
	if errors.Is(why, ErrReopen) {
		g.warnOf(err)
		return nil
	}
	if !errors.Is(why, ErrFenced) {
		return ended{errors.Join(why, err)}
	}
	g.fenced = why
	return nil
}

// otherHost returns the host that has the volume, or has had it last, unless that is this one.
func (g *Gateway) otherHost(s *State) string {
	hosts := []string{s.Writer}
	for _, e := range s.Entries {
		hosts = append(hosts, e.Host)
	}
	for _, host := range append(hosts, s.Last) {
		if host != "" && host != g.o.Host {
			return host
		}
	}
	return ""
}

// facts notes the host's place and its clients that were left behind, and returns what the gateway knows of itself.
func (g *Gateway) facts(s *State, asked bool) hostlist.Gateway {
	if s.Rewritten {
		g.clients.forgetTools() // the command has not waited for them
	}
	i, generation, m := s.Index(g.o.Host), s.Generation+1, g.clients.recall()
	f := hostlist.Gateway{
		Host: g.o.Host, Entry: m.Entry, Alone: m.Alone, Starting: g.starting, Open: g.own != nil, Used: g.clients.any(), Asked: asked,
		Released: g.listedIn == generation, Joined: m.Joined != 0 && m.Joined != generation, Rewritten: s.Rewritten,
	}
	if i >= 0 && s.Entries[i].Pinned && s.Entries[i].ID != m.Entry {
		g.forgetUnseen()
	}
	if g.judge(f, s) {
		f.Used = false
	}
	f.Reads, f.Writes = asked || f.Used && g.reads.Load() > 0, f.Used && g.writes.Load() > 0
	g.clients.change(func(m *Memory) {
		if i >= 0 {
			m.Entry, m.Alone, g.listedIn = s.Entries[i].ID, len(s.Entries) == 1, generation
		}
		switch {
		case i > 0:
			m.Joined, m.Claim.Target, m.Claim.Source, g.away = generation, s.Entries[i].Tenure, s.Tenure, false
		case i == 0, !f.Joined, !f.Used:
			m.Joined = 0
		}
	})
	return f
}

func (g *Gateway) take(ctx context.Context, step hostlist.Step, s *State, askers []chan error) (again bool, err error) {
	switch step {
	case hostlist.Serve:
		return false, g.serve(ctx)
	case hostlist.ServeReads:
		g.say("this gateway has the volume for reads, since the other host has no gateway", s)
		g.direct(way{own: g.own})
	case hostlist.Relay:
		g.say("this gateway reads through the other host until the guest writes here", s)
		g.direct(way{host: s.Writer, peer: s.Peers[s.Writer]})
	case hostlist.OpenLog, hostlist.MoveHere:
		return g.open(ctx, s, step == hostlist.MoveHere)
	case hostlist.CloseLog:
		g.warnOf(g.closeLog(len(s.Entries) == 0)) // else the next gateway is about to fence this one
		return true, nil
	case hostlist.Enter:
		return g.enter(ctx, s, askers)
	case hostlist.JoinAgain:
		g.direct(way{})
		err = g.o.Control.Join(ctx)
		return err == nil, g.unlessStarting(err)
	case hostlist.Wait:
		g.say("this gateway waits until the volume is needed on its host", s)
		g.direct(way{})
	}
	return false, nil
}

// unlessStarting leaves an error to Run, which tries again.
func (g *Gateway) unlessStarting(err error) error {
	if err == nil || !g.starting {
		return err
	}
	g.wake.Notify()
	return nil
}

func (g *Gateway) warnOf(err error) {
	if err != nil {
		g.o.Logger.Warn("the volume was not closed in order", "err", err)
	}
}

// say logs a change.
func (g *Gateway) say(text string, s *State) {
	if text != g.said {
		g.o.Logger.Info(text, "other_host", cmp.Or(g.otherHost(s), "none"))
	}
	g.said = text
}

// serve lets the volume do all requests.
func (g *Gateway) serve(ctx context.Context) error {
	if r := g.route.Load(); r.own == g.own && !r.first { // the other host may have taken the log back before it left
		if err := g.own.Confirm(ctx); err != nil {
			return err
		}
	}
	g.direct(way{own: g.own, first: true})
	g.said = ""
	return nil
}

// open opens the log. Reads go on through the other gateway until that is fenced.
func (g *Gateway) open(ctx context.Context, s *State, writes bool) (again bool, err error) {
	if g.own != nil {
		g.warnOf(g.closeLog(false))
	}
	i := s.Index(g.o.Host)
	if i == 0 {
		g.direct(way{})
	}
	o := Opening{Entry: s.Entries[i].ID, Writes: writes, Takeover: g.o.Takeover, Holder: g.holder(), TenureEpoch: s.Tenure.Epoch}
	if !g.starting { // else it may be an earlier process with this ID
		o.From = s.Own
	}
	own, err := g.o.Open(ctx, o)
	if errors.Is(err, ErrElsewhere) {
		return true, nil
	}
	if err != nil {
		if s.Entries[i].Pinned && g.clients.any() { // the open may have ended the note that they wait
			g.keep(ctx, o.Entry)
		}
		return false, err
	}
	g.own, g.away = own, false
	g.direct(way{own: own, first: i == 0 || writes})
	if !g.starting {
		g.o.Logger.Info("this gateway has opened the volume", "for_a_write", writes)
	}
	return true, nil
}

// enter asks for the volume. A gateway that has the log goes on meanwhile.
func (g *Gateway) enter(ctx context.Context, s *State, askers []chan error) (again bool, err error) {
	if g.own == nil {
		g.direct(way{})
	} else if err := g.own.Confirm(ctx); err != nil {
		return false, err
	}
	used, m := g.clients.any(), g.clients.recall()
	if why := g.checkUnseen(); why != nil && g.own == nil {
		refuse(askers, why)
		return false, nil
	}
	err = g.o.Control.Enter(ctx, used || len(askers) > 0, m.Entry)
	if !errors.Is(err, ErrElsewhere) {
		return err == nil, err
	}
	refuse(askers, err)
	g.say("this gateway waits: "+err.Error(), s)
	return false, nil // the next change of the state may allow it
}
