package manager

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
)

// maxNames bounds the further names that an operator sets.
const maxNames = 32

// names has the further names and addresses in the certificates of API servers and proxies. It counts
// how often each was added or dropped, so that copies can be merged without a clock. An odd number means "in use".
type names map[string]uint

func (n names) has(name string) bool { return n[name]%2 == 1 }

func (n names) inUse() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(n)), func(name string) bool { return !n.has(name) })
}

func (n names) merge(other names) names {
	merged := names{}
	maps.Copy(merged, n)
	for name, count := range other {
		merged[name] = max(merged[name], count)
	}
	return merged
}

// only returns the names after a change to exactly these.
func (n names) only(wanted []string) names {
	next := n.merge(nil)
	for _, name := range slices.Concat(n.inUse(), wanted) {
		if next.has(name) != slices.Contains(wanted, name) {
			next[name]++
		}
	}
	return next
}

// fit reports whether a certificate has all names that are in use, and none that were dropped.
func (n names) fit(leaf *x509.Certificate) bool {
	has := hostsIn(leaf)
	for name := range n {
		if i := slices.Index(has, name); i != 0 && n.has(name) != (i > 0) { // the first is the host's own address
			return false
		}
	}
	return true
}

func hostsIn(leaf *x509.Certificate) (all []string) {
	for _, ip := range leaf.IPAddresses {
		all = append(all, ip.String())
	}
	for _, name := range leaf.DNSNames {
		all = append(all, strings.ToLower(name))
	}
	return all
}

func (h *Host) ownNames() (n names) {
	if text, err := h.Machine.Read(namesFile); err != nil || json.Unmarshal(text, &n) != nil {
		return nil // etcd has them
	}
	return n
}

func (h *Host) writeNames(n names) error {
	if len(n) == 0 {
		return nil
	}
	text, _ := json.Marshal(n) // plain types
	return h.Machine.Write(namesFile, machine.OnlyRoot, text)
}

// adoptNames keeps the further names of a certificate that an operator has put in place of the manager's.
func (h *Host) adoptNames(own netip.Addr) error {
	known := h.ownNames().merge(nil)
	for _, pair := range floatingPairs {
		leaf, err := h.readCertificate(pair + ".crt")
		if err != nil || holderOf(leaf).Host != "" || !slices.Contains(hostsIn(leaf), own.String()) {
			continue
		}
		for _, name := range hostsIn(leaf) {
			if name != own.String() && known[name] == 0 && len(known.inUse()) < maxNames {
				known[name] = 1
				h.Logger.Info("added a name to those of `graven cluster set --certificate-names`", "name", name, "from", h.Machine.Path(pair+".crt"))
			}
		}
	}
	return h.writeNames(known)
}

// domainName wants a letter in the last label, so that a mistyped address is no name.
var domainName = regexp.MustCompile(`^(\*\.)?([a-z0-9_][a-z0-9_-]{0,62}\.)*([0-9][a-z0-9_-]*)?[a-z][a-z0-9_-]*$`)

// CleanCertificateNames returns names and addresses as certificates have them.
func CleanCertificateNames(texts []string) ([]string, error) {
	if len(texts) > maxNames {
		return nil, fault.Invalidf("--certificate-names has %d names: must have at most %d", len(texts), maxNames)
	}
	all := []string{}
	for _, text := range texts {
		name := strings.ToLower(strings.TrimSuffix(strings.TrimSpace(text), "."))
		if prefix, err := netip.ParsePrefix(name); err == nil { // as `ip address` prints it
			name = prefix.Addr().String()
		}
		if address, err := netip.ParseAddr(strings.Trim(name, "[]")); err == nil && !address.IsUnspecified() && address.Zone() == "" {
			name = address.Unmap().String()
		} else if len(name) > 253 || !domainName.MatchString(name) {
			return nil, fault.Invalidf("--certificate-names has %.80q: must be a host name or an IP address, without https:// and port", text)
		}
		all = append(all, name)
	}
	return all, nil
}

// CertificateNames returns the further names and addresses in the certificates of API servers and proxies.
func (h *Host) CertificateNames(ctx context.Context) ([]string, error) {
	a, err := ask[access](ctx, h, pathAccess, accessRequest{})
	return a.Names.inUse(), err
}

// SetCertificateNames replaces these names.
func (h *Host) SetCertificateNames(ctx context.Context, all []string) error {
	_, err := ask[struct{}](ctx, h, pathNames, all)
	return err
}

func (s *service) setNames(ctx context.Context, etcd *registry, texts []string) (none struct{}, _ error) {
	wanted, err := CleanCertificateNames(texts)
	if err != nil {
		return none, refuse("", "%s", err)
	}
	_, err = etcd.updateAccess(ctx, func(all *records) (access, error) {
		next := all.access
		next.Names = next.Names.only(wanted)
		return next, next.checkSize(maxGranted)
	})
	return none, err
}
