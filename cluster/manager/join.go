package manager

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/gravenio/graven/cluster/jointoken"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
)

// maxClockSkew is how far the clock of a new host may be from that of a member.
const maxClockSkew = 10 * time.Minute

// Join makes this host a part of the token's cluster. It may be repeated. A host that is refused stays unchanged.
func (h *Host) Join(ctx context.Context, t jointoken.Token, s Setup) error {
	err := h.locked(ctx, func() error {
		st, err := h.load()
		switch {
		case err == nil && st.Phase != joining:
			return cmp.Or(h.checkAddress(st), h.checkSameCluster(st, t), checkRepeated(st, s))
		case err == nil: // the answer to an earlier request is unknown, so the host keeps its key and address
			s.Address = cmp.Or(s.Address, st.Self.Address)
			if err := h.Machine.Remove(machine.CAFile); err != nil {
				return err
			}
			if checkRepeated(st, s) == nil {
				st.Agent.KeepData = st.Agent.KeepData || s.Agent.KeepData
				s.Agent = st.Agent
			}
		case !errors.Is(err, ErrNoCluster):
			return err
		}
		return h.enter(ctx, t, s)
	})
	if err != nil {
		return err
	}
	return h.complete(ctx)
}

func (h *Host) checkSameCluster(st *state, t jointoken.Token) error {
	ca, err := h.readCertificate(machine.CAFile)
	if err != nil || sha256.Sum256(ca.Raw) != t.Authority {
		return fault.WithHint(fmt.Errorf("this host is %s of another cluster than the token's", st.Self.Name), "first run `graven cluster leave`, with --force if that cluster no longer works")
	}
	if st.Self.Name != t.Name {
		return fault.WithHint(fmt.Errorf("this host is already %s of the cluster, and the token is for %s", st.Self.Name, t.Name), "run the command on %s", t.Name)
	}
	return nil
}

// checkToken refuses a token for another host or cluster. A host with a pool is also known by its daemon's ID.
func (h *Host) checkToken(st *state, t jointoken.Token) error {
	if own := strings.ToLower(h.Machine.Hostname); !isCalled(own, t.Name) && !strings.HasPrefix(st.pool.Daemon+"-", t.Name+"-") {
		short, _, _ := strings.Cut(own, ".")
		return fault.WithHint(fmt.Errorf("this host is named %s, and the token is for %s", own, t.Name),
			"get a token with `graven cluster add %s`, or rename the host with `hostnamectl set-hostname %s`", short, t.Name)
	}
	if ca, err := h.readCertificate(gravenAuthority + "/ca.crt"); h.hasAuthority() && (err != nil || sha256.Sum256(ca.Raw) != t.Authority) {
		return h.errFormerAuthority()
	}
	return nil
}

// enter checks the host, and has a member admit it.
func (h *Host) enter(ctx context.Context, t jointoken.Token, s Setup) error {
	st, err := h.newState(ctx, joining, t.Name, s)
	if err != nil {
		return err
	}
	if err := h.checkToken(st, t); err != nil {
		return err
	}
	member, err := h.findMember(ctx, t, st)
	if err != nil {
		return err
	}
	release, err := h.occupy(st) // so that a member can try the ports
	if err != nil {
		return err
	}
	defer release()
	c := h.newClient(pinnedTrust(t.Authority), st.Self.Address, false)
	defer c.close()
	repeated := h.Machine.Has(machine.StateFile)
	request := joinRequest{Self: st.Self, Secret: t.Secret[:], Pool: st.pool}
	if repeated {
		if request.Key, err = h.publicKey(adminCertificate); err != nil {
			return err
		}
	}
	if err := h.checkWith(ctx, c, member, request, st); err != nil {
		return h.withdrawIfRefused(err, repeated)
	}
	if err := errors.Join(h.Machine.MakeDir(machine.SettingsDir, machine.Everybody), h.save(st)); err != nil {
		return err
	}
	if request.Key, err = h.publicKey(adminCertificate); err != nil {
		return err
	}
	answer, err := call[joined](ctx, c, member, pathJoin, request)
	if err != nil {
		return fault.DefaultHint(h.withdrawIfRefused(err, repeated), "repeat the command")
	}
	if err := errors.Join(h.Machine.Write(machine.CAFile, machine.Everybody, answer.Authority), h.Machine.Write(machine.AdminPair+".crt", machine.OnlyRoot, answer.Certificate)); err != nil {
		return err
	}
	if err := h.removeAuthorities(); err != nil { // of a member that has left by force; they come again with a seat
		return err
	}
	st.Succession = answer.Succession
	st.Phase, st.Self, st.Policy, st.Generation = admitted, answer.Self, answer.Policy, answer.Generation
	return h.save(st)
}

// withdrawIfRefused removes what a refused join has written. After an earlier request it keeps the
// key, which the cluster may have recorded.
func (h *Host) withdrawIfRefused(err error, repeated bool) error {
	if isRefusal(err) && !repeated {
		return errors.Join(err, h.Machine.Remove(machine.AdminPair+".key", machine.StateFile))
	}
	return err
}

// findMember returns a member that the token names, whose clock agrees with this host's, and notes its ports.
func (h *Host) findMember(ctx context.Context, t jointoken.Token, st *state) (netip.Addr, error) {
	from := st.Self.Address
	c := h.newClient(pinnedTrust(t.Authority), from, true)
	defer c.close()
	var first error
	for _, m := range t.Members {
		theirs, err := call[clock](ctx, c, m.Addr(), pathClock, nil)
		if err == nil {
			st.Self.EtcdPort = theirs.EtcdPort
			return m.Addr(), checkClock(h.now(), theirs.Time, m.Addr())
		}
		if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
			err = h.portsError(from, m.Addr(), []uint16{c.port})
		} else if errors.Is(err, errOtherCluster) {
			err = fault.WithHint(fmt.Errorf("the host at %s belongs to another cluster than the token", m.Addr()), "get a token from the cluster that this host should join")
		}
		first = cmp.Or(first, err)
	}
	return netip.Addr{}, cmp.Or(context.Cause(ctx), first)
}

func checkClock(own, theirs time.Time, member netip.Addr) error {
	if own.Sub(theirs).Abs() <= maxClockSkew {
		return nil
	}
	return fault.WithHint(fmt.Errorf("this host's clock shows %s, and that of %s shows %s", words.Time(own), member, words.Time(theirs)),
		"synchronize the clocks, for example with `timedatectl set-ntp true`, and repeat the command")
}

// checkWith checks the token, the pool, and the ports in both directions. It notes the members as the host's peers.
func (h *Host) checkWith(ctx context.Context, c *client, member netip.Addr, request joinRequest, st *state) error {
	own := request.Self.Address
	answer, err := call[checked](ctx, c, member, pathCheck, request)
	if err != nil {
		return fault.DefaultHint(err, noMemberHint)
	}
	if err := h.portsError(member, own, answer.Closed); err != nil {
		return err
	}
	for _, m := range answer.Members {
		if err := h.portsError(own, m.Address, closedPorts(ctx, own, m.Address, m.Open)); err != nil {
			return err
		}
		st.Peers = append(st.Peers, m.Address)
	}
	if answer.Succession != nil {
		return h.inherit(st, *answer.Succession)
	}
	return nil
}
