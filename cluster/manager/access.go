package manager

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/auth/revocation"
	"github.com/gravenio/graven/internal/wait"
)

// # How all hosts come to agree about credentials
//
// A host must refuse a revoked certificate while etcd is down, so it keeps the access in files. Either side can be
// out of date: a host was off, or etcd was restored. Neither may simply overwrite the other, because that would take a
// revocation back. So they merge, part by part:
//
//	revocations  the union; none is ever removed
//	names        for each name, the higher count of changes; an odd count means that the name is in use
//	secrets      for each secret, the edition with more changes, and of equals that with the higher hash
//	tokens       those of etcd, without the revoked ones
//
// The first three take a maximum. The order of merges therefore does not matter, a repeated merge changes nothing,
// and no merge goes back. A removal is one more change, and stays on record: without it, a host that has missed the
// removal would bring the name or the secret back. Tokens flow one way, so a restore can lose a new token, which is
// safe. It can't revive a removed token, because the removal is also a revocation.
//
// In each round, followAccess does this:
//
//  1. The host sends the digest of its files. A member answers with etcd's access if that differs.
//  2. The host merges the answer into its files. This comes before step 3, so that a revocation takes effect even if
//     etcd takes no writes.
//  3. If the host knows more than etcd, it sends the merged access. The member merges that into etcd's present value,
//     since other hosts may have written meanwhile.
//
// After one round of each host, etcd has all that any host knows. After a second round, each host has.

// access is what all hosts must know about credentials. It is in etcd, and in files on each host.
// Revocations, names and secrets are merged in both directions, so a restored etcd learns them again. Tokens
// come only from etcd. A value does not change.
type access struct {
	Revoked revocation.List `json:"revoked"`
	Names   names           `json:"names,omitempty"`
	Tokens  string          `json:"tokens,omitempty"` // as in a token file
	Secrets editions        `json:"secrets,omitempty"`
}

// TokensFile has the tokens that all API servers accept.
const TokensFile = machine.SettingsDir + "/" + identity.ClusterTokensName

const (
	// accessKey is outside keyPrefix, which has only the hosts' records.
	accessKey = "/graven-access"

	revokedFile = machine.CAFile + revocation.Ending
	namesFile   = machine.ManagerDir + "/names.json"

	// maxAccess bounds the encoded access, so that it fits into a message and into files.
	maxAccess = maxMessage - 64<<10
	// maxGranted is the size beyond which there are no new tokens and names. The rest is for revocations.
	maxGranted = maxAccess / 2

	// confirmTimeout is how long a command waits until a host has a change.
	confirmTimeout = 20 * time.Second
)

// accessFiles has the files of a host's access; read-only.
var accessFiles = []string{revokedFile, TokensFile, namesFile, secretsFile, heldFile}

// The requests about access.
const (
	pathAccess       = "/v1/access"
	pathConfirm      = pathAccess + "/confirm"
	pathRevoke       = pathAccess + "/revoke"
	pathAddToken     = pathAccess + "/add-token"
	pathRevokeTokens = pathAccess + "/revoke-tokens"
	pathNames        = pathAccess + "/names"
)

func (s *service) accessRoutes(mux *http.ServeMux) {
	handle(mux, pathAccess, asAdmin(s, s.exchangeAccess))
	handle(mux, pathConfirm, s.confirm)
	handle(mux, pathRevoke, asAdmin(s, s.revoke))
	handle(mux, pathAddToken, asAdmin(s, s.addToken))
	handle(mux, pathRevokeTokens, asAdmin(s, s.revokeTokens))
	handle(mux, pathNames, asAdmin(s, s.setNames))
	handle(mux, pathGiveSecret, asAdmin(s, s.giveSecret))
	handle(mux, pathTakeSecret, asAdmin(s, s.takeSecret))
	handle(mux, pathSecret, s.sendSecret)
}

func (a access) encode() []byte {
	b, _ := json.Marshal(a) // plain types
	return b
}

func hashOf(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

func (a access) digest() string { return hashOf(a.encode()) }

// merge adds the revocations, names and secrets of another access, and drops the tokens that are revoked.
func (a access) merge(other access) access {
	merged := access{Revoked: a.Revoked.With(other.Revoked.Entries()...), Names: a.Names.merge(other.Names)}
	merged.Secrets = a.Secrets.merge(other.Secrets)
	var tokens strings.Builder
	for _, e := range a.tokens() {
		if !merged.Revoked.Has(hex.EncodeToString(e.Hash[:])) {
			tokens.WriteString(e.String() + "\n")
		}
	}
	merged.Tokens = tokens.String()
	return merged
}

// revoking returns an access that has only these revocations.
func revoking(entries ...revocation.Entry) access {
	return access{Revoked: revocation.List{}.With(entries...)}
}

func (a access) checkSize(limit int) error {
	if n := len(a.encode()); n > limit {
		return refuse("see docs/operate/certificates.md#limits-of-a-revocation", "the cluster's tokens and revocations would take %d bytes, and the limit for this change is %d", n, limit)
	}
	return nil
}

func (r *registry) readAccess(ctx context.Context, all *records) error {
	got, err := r.Get(ctx, accessKey)
	if err == nil && len(got.Kvs) > 0 {
		err = json.Unmarshal(got.Kvs[0].Value, &all.access)
	}
	if err != nil {
		return fmt.Errorf("read %s from etcd: %w", accessKey, err)
	}
	all.accessDigest = all.access.digest()
	return nil
}

// accessOps returns what a change writes besides the records: its access, with the revocations that follow from its records.
func (r *records) accessOps(c change) ([]clientv3.Op, error) {
	next := r.access
	if c.access != nil {
		next = *c.access
	}
	if err := r.checkNewKeys(c); err != nil {
		return nil, err
	}
	if next = next.merge(revoking(r.formerHosts(c)...)); next.digest() == r.accessDigest {
		return nil, nil
	}
	return []clientv3.Op{clientv3.OpPut(accessKey, string(next.encode()))}, next.checkSize(maxAccess)
}

// updateAccess is update for a change of the access.
func (r *registry) updateAccess(ctx context.Context, decide func(*records) (access, error)) (*records, error) {
	return r.update(ctx, func(all *records) (change, error) {
		next, err := decide(all)
		return change{access: &next}, err
	})
}

// ownAccess returns what is intact in the host's files.
func (h *Host) ownAccess() access {
	tokens, _ := h.Machine.Read(TokensFile) // etcd has them
	return access{
		Revoked: h.ownRevoked(), Names: h.ownNames(), Tokens: string(tokens), Secrets: h.readEditions(secretsFile),
	}
}

// installAccess merges the cluster's access into the host's files. The caller holds the machine's lock.
func (h *Host) installAccess(a access) error {
	a = a.merge(h.ownAccess())
	return errors.Join(h.writeUnlessNone(TokensFile, machine.ServiceUser, []byte(a.Tokens)), h.writeNames(a.Names),
		h.writeEditions(secretsFile, a.Secrets), h.writeUnlessNone(revokedFile, machine.Everybody, a.Revoked.Text()))
}

// writeUnlessNone creates no empty file.
func (h *Host) writeUnlessNone(name string, r machine.Readers, content []byte) error {
	if len(content) == 0 && !h.Machine.Has(name) {
		return nil
	}
	return h.Machine.Write(name, r, content)
}

type accessRequest struct {
	Digest string  `json:"digest"`        // of the host's access
	Own    *access `json:"own,omitempty"` // if it has more than the cluster's
}

// followAccess makes the host's files and etcd agree. The caller holds the machine's lock.
func (h *Host) followAccess(ctx context.Context, c *client, members []netip.Addr) error {
	own, request := h.ownAccess(), accessRequest{}
	if _, damage := h.readRevoked(); damage == nil {
		request.Digest = own.digest()
	}
	theirs, err := callAny[*access](ctx, c, members, pathAccess, request)
	if isRefusal(err) { // the next plan tells a refused host why
		return nil
	}
	if err != nil || theirs == nil {
		return err
	}
	if err := h.installAccess(*theirs); err != nil {
		return err
	}
	if merged := theirs.merge(own); merged.digest() != theirs.digest() {
		_, err = callAny[*access](ctx, c, members, pathAccess, accessRequest{Digest: merged.digest(), Own: &merged})
	}
	return err
}

// exchangeAccess returns the cluster's access, or nil if the host has it.
func (s *service) exchangeAccess(ctx context.Context, etcd *registry, r accessRequest) (*access, error) {
	all, err := etcd.read(ctx)
	switch {
	case err != nil:
	case r.Own != nil:
		all, err = etcd.updateAccess(ctx, func(all *records) (access, error) { return all.access.merge(*r.Own), nil })
	case len(all.formerHosts(change{})) > 0: // stored records may lack their revocations
		all, err = etcd.update(ctx, func(*records) (change, error) { return change{}, nil })
	}
	if err != nil || all.accessDigest == r.Digest {
		return nil, err
	}
	return &all.access, nil
}

// changed is a member's answer to a change of the access.
type changed struct {
	Added access `json:"added"`
	Hosts []self `json:"hosts"` // that need it
}

// changeAccess asks for a change, and waits until the hosts have it. late names those that have not confirmed it.
func (h *Host) changeAccess(ctx context.Context, path string, request any) (added access, late []string, _ error) {
	st, err := h.loadJoined()
	if err != nil {
		return added, nil, err
	}
	answer, err := ask[changed](ctx, h, path, request)
	if err != nil {
		return added, nil, err
	}
	c := h.newClient(h.ownTrust(), st.Self.Address, false)
	defer c.close()
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	confirmed := make([]bool, len(answer.Hosts))
	var asking sync.WaitGroup
	for i, host := range answer.Hosts {
		asking.Go(func() {
			for {
				has, err := call[bool](ctx, c, host.Address, pathConfirm, answer.Added)
				if confirmed[i] = has; has || err != nil || wait.Sleep(ctx, h.paced(busyPause/2)) != nil {
					return
				}
			}
		})
	}
	asking.Wait()
	for i, host := range answer.Hosts {
		if !confirmed[i] {
			late = append(late, host.Name)
		}
	}
	return answer.Added, late, nil
}

// confirm reports whether the host's files have these revocations, tokens and secrets.
func (s *service) confirm(r *http.Request, added access) (bool, error) {
	if _, err := s.caller(r); err != nil {
		return false, err
	}
	own := s.ownAccess()
	return own.merge(added).digest() == own.digest() && strings.Contains(own.Tokens, added.Tokens) &&
		s.holds(added.Secrets), nil
}

// readRevoked also returns the valid lines of a damaged file.
func (h *Host) readRevoked() (revocation.List, error) {
	text, err := h.Machine.Read(revokedFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return revocation.List{}, err
	}
	return revocation.Parse(text)
}

func (h *Host) ownRevoked() revocation.List {
	l, _ := h.readRevoked() // followAccess repairs the file, for which the managers must go on talking
	return l
}
