package agent

import (
	"errors"
	"strconv"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

// grantErrors maps errors of package grant to rdmaio's, which are sent to the client;
// read-only.
var grantErrors = []struct{ from, to error }{
	{grant.ErrMalformed, rdmaio.ErrGrantMalformed},
	{grant.ErrAlgorithm, rdmaio.ErrGrantAlgorithm},
	{grant.ErrUnknownKey, rdmaio.ErrGrantUnknownKey},
	{grant.ErrSignature, rdmaio.ErrGrantSignature},
	{grant.ErrExpired, rdmaio.ErrGrantExpired},
}

func grantError(err error) error {
	for _, row := range grantErrors {
		if errors.Is(err, row.from) {
			return refuse(row.to, "%v", err)
		}
	}
	return refuse(rdmaio.ErrGrant, "%v", err)
}

// proof is a verified grant, and what it says about the replica.
type proof struct {
	state   string // of the replica
	key     string // of the client
	retired bool   // it is signed by a retired key
	claims  grant.Claims
}

// check verifies that the grant allows what the Hello requests. It does not check whether
// the grant is too old for a first fence; see checkFirst.
func (s host) check(h *rdmaio.Hello) (proof, error) {
	claims, retired, err := s.a.trust.keys().Verify(h.Grant)
	if err != nil {
		return proof{}, grantError(err)
	}
	r, named := claims.Replica(h.Replica.String())
	switch {
	case claims.Cluster != h.Cluster.String():
		return proof{}, refuse(rdmaio.ErrGrantCluster, "it is for cluster %s, not for %s", claims.Cluster, h.Cluster)
	case claims.LogID != h.Log.String():
		return proof{}, refuse(rdmaio.ErrGrantLog, "it is for log %s, not for %s", claims.LogID, h.Log)
	case !named || r.DaemonID != s.a.id:
		return proof{}, refuse(rdmaio.ErrGrantReplica, "it does not name replica %s of daemon %s", h.Replica, s.a.id)
	}
	if err := checkTerm(&claims, h); err != nil {
		return proof{}, err
	}
	if err := s.checkKey(claims.ClientKey, h.Peer); err != nil {
		return proof{}, err
	}
	return proof{state: r.State, key: claims.ClientKey, retired: retired, claims: claims}, nil
}

// checkTerm compares the grant's term with a writer's. A reader has no term, and the right
// to write includes the right to read.
func checkTerm(c *grant.Claims, h *rdmaio.Hello) error {
	if h.ReadOnly {
		return nil
	}
	if c.Rights != grant.RightWrite {
		return refuse(rdmaio.ErrGrantRights, "it allows only to %s", c.Rights)
	}
	nonce, err := strconv.ParseUint(c.Nonce, 16, 64)
	if err != nil {
		return refuse(rdmaio.ErrGrantMalformed, "nonce %q: %v", c.Nonce, err)
	}
	if (format.Term{Epoch: c.Epoch, Nonce: nonce}) != h.Term {
		return refuse(rdmaio.ErrGrantTerm, "it is for epoch %d nonce %016x, not for epoch %d nonce %016x", c.Epoch, nonce, h.Term.Epoch, h.Term.Nonce)
	}
	return nil
}

// checkKey compares the key that the grant names with the one that the client has proved in
// its TLS handshake. Without TLS there is no proof.
func (s host) checkKey(named string, peer rdmaio.Peer) error {
	switch {
	case s.a.opts.TLS == nil:
		return nil
	case named == "":
		return refuse(rdmaio.ErrGrantNoKey, "daemon %s requires TLS: open the log with the client_key that the connection uses", s.a.id)
	case !peer.TLS || named != peer.Key:
		return refuse(rdmaio.ErrGrantClientKey, "it is for the key %s, but the connection uses %q", named, peer.Key)
	}
	return nil
}

// checkFirst checks the grant of a term that has not fenced the replica yet: it must be
// recent, and its key not retired.
func (s host) checkFirst(p *proof) error {
	if p.retired {
		return refuse(rdmaio.ErrGrantRetiredKey, "renew the lease for a new grant")
	}
	if err := p.claims.CheckFresh(s.a.trust.present()); err != nil {
		return grantError(err)
	}
	return nil
}

// checkReader checks the grant of a reader. Without TLS, any client that can connect may
// read.
func (s host) checkReader(h *rdmaio.Hello) error {
	if s.a.opts.TLS == nil {
		return nil
	}
	p, err := s.check(h)
	if err == nil {
		err = s.checkFirst(&p)
	}
	return err
}
