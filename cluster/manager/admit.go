package manager

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"github.com/gravenio/graven/cluster/jointoken"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
)

const (
	tokenLife = time.Hour
	// maxHosts bounds the hosts of a cluster, together with the tokens that are valid.
	maxHosts = 500
	// forgetTokenAfter is how long a member can tell an expired token from an unknown one.
	forgetTokenAfter = 24 * time.Hour
)

// hostName leaves room for the number in a daemon's ID; read-only.
var hostName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,57}$`)

// CleanName returns a host's name as the cluster writes it.
func CleanName(text string) (string, error) {
	name := strings.ToLower(strings.TrimSuffix(strings.TrimSpace(text), "."))
	if _, err := netip.ParseAddr(name); err == nil || !hostName.MatchString(name) || name == "localhost" {
		return "", fault.WithHint(fault.Invalidf("the host's name is %.80q: must be a name of its own, with up to 58 letters, digits, '.', '_' and '-'", text), "`hostname` prints a host's name, and `hostnamectl set-hostname NAME` changes it")
	}
	return name, nil
}

// Invitation is a token for a new host.
type Invitation struct {
	Host    string    `json:"host"`
	Token   string    `json:"token"`
	Expires time.Time `json:"expires_at"`
}

// Invite returns a token with which one host can join. It replaces an earlier token for that name.
func (h *Host) Invite(ctx context.Context, name string) (Invitation, error) {
	return ask[Invitation](ctx, h, pathInvite, nameRequest{Name: name})
}

// InviteAgain is Invite for a name that a host may have that is down. The new host takes its place.
func (h *Host) InviteAgain(ctx context.Context, name string) (Invitation, error) {
	return ask[Invitation](ctx, h, pathInvite, nameRequest{Name: name, Replace: true})
}

// checkDown refuses to replace a host that answers.
func (s *service) checkDown(ctx context.Context, one record) error {
	at := one.Self.Address
	if one.isHost() && s.client.survey(ctx, []netip.Addr{at})[at].Name == one.Self.Name {
		return refuse("first switch it off, or run `graven cluster leave --force` there",
			"%s can't be replaced: it is up, at %s", one.Self.Name, at)
	}
	return nil
}

func (s *service) invite(ctx context.Context, etcd *registry, r nameRequest) (Invitation, error) {
	if !hostName.MatchString(r.Name) {
		return Invitation{}, refuse("", "%.80q is not the name of a host", r.Name)
	}
	ca, err := s.readCertificate(machine.CAFile)
	if err != nil {
		return Invitation{}, err
	}
	st, err := s.load()
	if err != nil {
		return Invitation{}, err
	}
	t, now := jointoken.Token{Name: r.Name, Authority: sha256.Sum256(ca.Raw)}, s.now()
	_, _ = rand.Read(t.Secret[:]) // it never fails
	hash := sha256.Sum256(t.Secret[:])
	issued := token{Hash: hash[:], Expires: now.Add(tokenLife).UTC().Truncate(time.Second), Generation: st.Generation}
	all, err := etcd.update(ctx, func(all *records) (change, error) {
		c, err := all.invite(r, issued, now)
		if err == nil {
			err = s.checkDown(ctx, all.byName[r.Name])
		}
		return c, err
	})
	if err != nil {
		return Invitation{}, err
	}
	members, err := etcd.members(ctx, all)
	for _, address := range votersOf(members) {
		t.Members = append(t.Members, netip.AddrPortFrom(address, s.Machine.Ports.Manager))
	}
	s.Logger.Info("issued a token", "host", r.Name, "expires", issued.Expires)
	return Invitation{Host: r.Name, Token: t.Encode(), Expires: issued.Expires}, err
}

// invite records a token, and forgets some names whose tokens were never used.
func (r *records) invite(asked nameRequest, t token, now time.Time) (c change, _ error) {
	const mostDeleted = 100 // etcd allows 128 operations in a transaction
	name := asked.Name
	one, count := r.byName[name], 0
	if one.isHost() && !asked.Replace {
		return c, refuse(fmt.Sprintf("if that host was reinstalled or has a new address, run `graven cluster add %s --replace`; else choose another name", name), "the cluster already has a host %s, at %s", name, one.Self.Address)
	}
	for _, other := range r.byName {
		switch {
		case other.Self.Name == name:
		case other.isHost() || !other.Token.Used && now.Before(other.Token.Expires):
			count++
		case other.Status == "" && now.Sub(other.Token.Expires) > forgetTokenAfter && len(c.deleted) < mostDeleted:
			c.deleted = append(c.deleted, other.Self.Name)
		}
	}
	if count >= maxHosts {
		return c, refuse("set up further agents by hand: see docs/operate/manual.md", "the cluster has %d hosts and valid tokens, which is the limit", count)
	}
	one.Self.Name, one.Token = name, t
	c.put = []record{one}
	return c, nil
}

// admit returns the record of a host that joins. A host that repeats its request keeps its record.
func (r *records) admit(j joinRequest, members []member, d daemons, now time.Time, generation int64) (record, error) {
	one, hash := r.byName[j.Self.Name], sha256.Sum256(j.Secret)
	add := j.Self.Name
	if one.isHost() {
		add += " --replace"
	}
	again := fmt.Sprintf("get a new token with `graven cluster add %s` on a host of the cluster", add)
	owner, owned := r.ownerOf(j.Pool, d)
	other, taken := r.at(j.Self.Address)
	_, seated := memberAt(members, j.Self.Address)
	switch {
	case subtle.ConstantTimeCompare(one.Token.Hash, hash[:]) != 1:
		return one, refuse(again, "the cluster does not know this token: it was withdrawn, a newer token has replaced it, or it has expired")
	case one.Token.Used && one.isHost() && bytes.Equal(one.Key, j.Key) && one.Self.Address == j.Self.Address:
		return one, nil
	case one.Token.Used:
		return one, refuse("each host needs a name and a token of its own: see `graven cluster add --help`", "the token was used on %s, by the host at %s", words.Time(one.Self.Joined), one.Self.Address)
	case now.After(one.Token.Expires):
		return one, refuse(again, "the token expired on %s", words.Time(one.Token.Expires))
	case one.Token.Generation != generation:
		return one, refuse(again, "the token is from before the restore of etcd")
	case owned && owner.Self.Name != j.Self.Name:
		return one, refuse(fmt.Sprintf("join with the token of `graven cluster add %s --replace`", owner.Self.Name),
			"this host has the pool of the host %s", owner.Self.Name)
	case one.isHost() && one.Self.Address == j.Self.Address:
	case taken && other.isHost():
		const hint = "if this is that host, name it %[1]s again, and join with the token of `graven cluster add %[1]s --replace`; " +
			"else choose another --address, or first run `graven cluster remove %[1]s`"
		return one, refuse(fmt.Sprintf(hint, other.Self.Name), "%s is the address of the host %s", j.Self.Address, other.Self.Name)
	case seated:
		return one, refuse("repeat the command in a few seconds", "etcd still has a member at %s", j.Self.Address)
	}
	one.Self, one.Key, one.Status, one.Token.Used = j.Self, j.Key, present, true
	one.Joins, one.Stuck = one.Joins+1, time.Time{}
	one.Self.Joined = now.UTC()
	one.Self.Daemon, one.Succession = r.daemonFor(j.Self.Name, j.Pool, d)
	return one, nil
}

// unseat removes the member of a host that a new host at an address replaces.
func (s *service) unseat(ctx context.Context, etcd *registry, former record, members []member, address netip.Addr) error {
	if former.Self.Address != address {
		if err := s.checkDown(ctx, former); err != nil {
			return err
		}
	}
	if m, seated := memberAt(members, former.Self.Address); seated {
		if _, err := etcd.MemberRemove(ctx, m.ID); err != nil {
			return fmt.Errorf("remove the former member on %s: %w", m.Name, err)
		}
	}
	return nil
}

// checkSource refuses a host that sends from another address than it names, so that a member connects only to its caller.
func checkSource(r *http.Request, address netip.Addr) error {
	if from, _ := netip.ParseAddrPort(r.RemoteAddr); from.Addr().Unmap() != address {
		return refuse("hosts must reach each other without NAT: choose another --address", "the request for %s arrives from %s", address, from.Addr())
	}
	return nil
}

// check says whether a host could join, and changes nothing.
func (s *service) check(r *http.Request, j joinRequest) (checked, error) {
	etcd, st, err := s.registry()
	if err != nil {
		return checked{}, err
	}
	v, err := etcd.view(r.Context())
	if err != nil {
		return checked{}, err
	}
	d, err := etcd.daemons(r.Context())
	if err != nil {
		return checked{}, err
	}
	one, err := v.admit(j, v.members, d, s.now(), st.Generation)
	if err != nil {
		return checked{}, err
	}
	if err := checkSource(r, j.Self.Address); err != nil {
		return checked{}, err
	}
	answer := s.tryPorts(r.Context(), st.Self.Address, j.Self.Address, votersOf(v.members))
	answer.Succession = &one.Succession
	return answer, nil
}

func (s *service) admit(r *http.Request, j joinRequest) (joined, error) {
	etcd, st, err := s.registry()
	if err != nil {
		return joined{}, err
	}
	if err := checkSource(r, j.Self.Address); err != nil {
		return joined{}, err
	}
	var answer joined
	_, err = etcd.update(r.Context(), func(all *records) (c change, _ error) {
		members, err := etcd.members(r.Context(), all)
		if err != nil {
			return c, err
		}
		d, err := etcd.daemons(r.Context())
		if err != nil {
			return c, err
		}
		one, err := all.admit(j, members, d, s.now(), st.Generation)
		if former := all.byName[j.Self.Name]; err == nil && former.isHost() && !former.Token.Used {
			err = s.unseat(r.Context(), etcd, former, members, j.Self.Address)
		}
		if err != nil {
			return c, err
		}
		issued, err := s.certify([]certificate{adminCertificate}, map[string][]byte{adminCertificate.kind: j.Key}, one, all.policy)
		if answer = (joined{Self: one.Self, Succession: one.Succession, Certificate: issued[adminCertificate.kind], Policy: all.policy, Generation: st.Generation}); err == nil && answer.Certificate == nil {
			err = refuse("", "the request has no key")
		}
		return change{put: []record{one}}, err
	})
	if err != nil {
		s.Logger.Warn("a host was not admitted", "host", j.Self.Name[:min(len(j.Self.Name), 80)], "address", j.Self.Address, "err", err)
		return joined{}, err
	}
	s.Logger.Info("admitted a host", "host", answer.Self.Name, "address", answer.Self.Address)
	answer.Authority, err = s.Machine.Read(machine.CAFile)
	return answer, err
}
