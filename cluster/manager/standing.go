package manager

import (
	"context"
	"crypto/tls"
	"errors"
	"net/netip"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/auth/identity"
)

// Stage is how far a host has come, for a program that repeats the commands of `graven cluster` by itself.
type Stage int

// The stages.
const (
	Outside   Stage = iota // the host is in no cluster
	Founding               // init must be repeated
	Joining                // join must be repeated
	Restoring              // restore must be repeated
	Inside                 // the manager goes on alone
)

// Standing is what a host knows of itself without asking another host.
type Standing struct {
	Stage        Stage
	Name, Daemon string
	Address      netip.Addr
	Authority    []byte // the certificate in PEM, or nil
	IsMember     bool   // it votes in etcd, and runs an API server
}

// Standing returns the host's standing. A host outside has the name that it would get.
func (h *Host) Standing() (Standing, error) {
	st, err := h.load()
	if errors.Is(err, ErrNoCluster) {
		name, err := h.shortName()
		return Standing{Name: name}, err
	}
	if err != nil {
		return Standing{}, err
	}
	s := Standing{
		Stage: Inside, Name: st.Self.Name, Daemon: st.Self.Daemon, Address: st.Self.Address, IsMember: st.Seat.Serving,
	}
	if stage, ok := map[phase]Stage{founding: Founding, joining: Joining, restoring: Restoring}[st.Phase]; ok {
		s.Stage = stage
		return s, nil
	}
	s.Authority, err = h.Machine.Read(machine.CAFile)
	return s, err
}

// OtherPodStays reports whether another host answers whose pod means to stay. It needs no member of etcd.
func (h *Host) OtherPodStays(ctx context.Context) (bool, error) {
	st, err := h.loadJoined()
	if err != nil {
		return false, err
	}
	c := h.newClient(h.ownTrust(), st.Self.Address, false)
	defer c.close()
	for range 3 { // a busy host may miss a greeting
		for _, answer := range c.survey(ctx, st.Peers) {
			if answer.PodStays && answer.Name != st.Self.Name {
				return true, nil
			}
		}
	}
	return false, context.Cause(ctx)
}

// IssueClient issues a client's certificate that is valid as long as those of the hosts. It needs a member.
func (h *Host) IssueClient(name string, groups ...string) (identity.PEM, error) {
	st, err := h.loadJoined()
	if err != nil {
		return identity.PEM{}, err
	}
	ca, err := h.openAuthority(gravenAuthority)
	if err != nil {
		return identity.PEM{}, err
	}
	client := named(name, identity.RoleClient, groups...)
	return ca.Issue(identity.Request{Principal: client, Validity: st.Policy.Validity()})
}

// Lacks reports whether this host has no file of a secret with that content.
func (h *Host) Lacks(s Secret, content []byte) bool {
	file, err := s.File()
	return err != nil || h.hashOfFile(file) != hashOf(content)
}

// ClientIsDue reports whether a certificate of IssueClient is damaged, or has used half of its validity.
func (h *Host) ClientIsDue(pair identity.PEM) bool {
	st, unknown := h.load()
	parsed, err := tls.X509KeyPair(pair.Cert, pair.Key)
	return err != nil || unknown == nil && h.isOld(adminCertificate, parsed.Leaf, st.Policy.Validity())
}
