package manager

import (
	"context"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/auth/revocation"
)

func (a access) tokens() []identity.Entry {
	entries, _ := identity.ParseTokens([]byte(a.Tokens)) // addToken has checked those in etcd
	return entries
}

// Tokens returns the tokens that all API servers accept.
func (h *Host) Tokens(ctx context.Context) ([]identity.Entry, error) {
	a, err := ask[access](ctx, h, pathAccess, accessRequest{})
	return a.tokens(), err
}

// AddToken has all API servers accept a token. late names the members that have not confirmed that yet.
func (h *Host) AddToken(ctx context.Context, e identity.Entry) (late []string, _ error) {
	_, late, err := h.changeAccess(ctx, pathAddToken, access{Tokens: e.String() + "\n"})
	return late, err
}

// RevokeTokens revokes the tokens of a name, and returns their number. late is as for AddToken.
func (h *Host) RevokeTokens(ctx context.Context, name string) (n int, late []string, _ error) {
	added, late, err := h.changeAccess(ctx, pathRevokeTokens, nameRequest{Name: name})
	return len(added.Revoked.Entries()), late, err
}

func (s *service) addToken(ctx context.Context, etcd *registry, added access) (changed, error) {
	return changeTokens(ctx, etcd, func(a access) (_, _ access, _ error) {
		if !strings.Contains(a.Tokens, added.Tokens) { // or else the request is repeated
			a.Tokens += added.Tokens
		}
		if _, err := identity.ParseTokens([]byte(a.Tokens)); err != nil {
			return a, added, refuse("`graven token ls` lists the tokens", "the token can't be added: %s", err)
		}
		return a, added, a.checkSize(maxGranted)
	})
}

// revokeTokens puts tokens into the list of revocations, so that a restore of etcd does not bring them back.
func (s *service) revokeTokens(ctx context.Context, etcd *registry, r nameRequest) (changed, error) {
	return changeTokens(ctx, etcd, func(a access) (_, added access, _ error) {
		var entries []revocation.Entry
		for _, e := range a.tokens() {
			if e.Principal.Name == r.Name {
				entries = append(entries, revocation.Entry{Kind: revocation.KindToken, Name: r.Name, At: s.now(), SHA256: hex.EncodeToString(e.Hash[:])})
			}
		}
		repeated := slices.ContainsFunc(a.Revoked.Entries(), func(e revocation.Entry) bool { return e.Kind == revocation.KindToken && e.Name == r.Name })
		if len(entries) == 0 && !repeated {
			return a, added, refuse("`graven token ls` lists the tokens; name a token file of your own with --file", "the cluster has no token of %.130q", r.Name)
		}
		added = revoking(entries...)
		return a.merge(added), added, nil
	})
}

// changeTokens makes a change that only the hosts with an API server need.
func changeTokens(ctx context.Context, etcd *registry, decide func(access) (next, added access, _ error)) (answer changed, _ error) {
	v, err := etcd.view(ctx)
	if err != nil {
		return answer, err
	}
	for _, one := range v.hosts() {
		if slices.Contains(votersOf(v.members), one.Self.Address) {
			answer.Hosts = append(answer.Hosts, one.Self)
		}
	}
	_, err = etcd.updateAccess(ctx, func(all *records) (next access, err error) {
		next, answer.Added, err = decide(all.access)
		return next, err
	})
	return answer, err
}
