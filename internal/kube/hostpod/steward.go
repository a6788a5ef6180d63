package hostpod

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/internal/hosts/machine"
	"github.com/gravenio/graven/internal/hosts/manager"
	"github.com/gravenio/graven/internal/hosts/seats"
	"github.com/gravenio/graven/internal/kube"
)

// steward is the pod that acts for the whole cluster, during one round. Two stewards at once only repeat work.
type steward struct {
	*Pod
	all   peers
	hosts manager.Cluster
}

// govern does the work of a member. The first member that is up is the steward.
func (p *Pod) govern(ctx context.Context) {
	all, err := p.peers(ctx)
	if p.note(ctx, "NoPeers", err); err != nil {
		return
	}
	hosts, _ := p.Host.List(ctx) // a cluster that does not work has no steward; checkUp reports it
	i := slices.IndexFunc(hosts.Hosts, func(h manager.Listed) bool {
		hasPod := all.has(p.report.Authority, h.Name)
		return hasPod && h.State == manager.StateUp && h.Seat == seats.Voter
	})
	s, isSteward := steward{p, all, hosts}, i >= 0 && hosts.Hosts[i].Name == p.host.Name

	// The budget counts a new pod before that can join, and create its guard.
	p.note(ctx, "NoDisruptionBudget", p.keepBudget(ctx, len(all), isSteward))
	for _, task := range []struct {
		reason string
		do     func(context.Context) error
	}{
		{"NoInvitation", s.invite},
		{"NoDriverSecret", s.keepDriverSecret},
		{"NoServiceName", s.addNames},
		{"SecretRefused", s.giveSecrets},
		{"HostWithoutPod", s.tendPodless},
	} {
		var err error
		if isSteward {
			err = task.do(ctx)
		}
		p.note(ctx, task.reason, err)
	}
}

// store makes a Secret have these files, unless it has them.
func (s steward) store(ctx context.Context, name string, was, files map[string][]byte) error {
	if maps.EqualFunc(was, files, bytes.Equal) {
		return nil
	}
	secret := kube.New("v1", "Secret", kube.Meta{Name: name}, kube.Fields{"data": files})
	return s.Kube.Apply(ctx, s.Kube.Own("v1", "secrets", name), secret)
}

// keepDriverSecret writes the servers' URLs and the certificate of the controller and the gateways.
func (s steward) keepDriverSecret(ctx context.Context) error {
	was, err := s.secret(ctx, s.Secret)
	if err != nil {
		return err
	}
	pair := identity.PEM{Cert: was["csi.crt"], Key: was["csi.key"]}
	if s.Host.ClientIsDue(pair) {
		if pair, err = s.Host.IssueClient("csi", "gateways"); err != nil {
			return err
		}
	}
	var servers []netip.Addr
	for _, h := range s.hosts.Hosts {
		if h.Seat == seats.Voter {
			servers = append(servers, h.Address)
		}
	}
	return s.store(ctx, s.Secret, was, map[string][]byte{
		"api":    []byte(machine.URLs(servers, s.Host.Machine.Ports.API)),
		"ca.crt": s.host.Authority, "csi.crt": pair.Cert, "csi.key": pair.Key,
	})
}

// addNames lets clients check the API servers' certificates through the Service and through `kubectl port-forward`.
func (s steward) addNames(ctx context.Context) error {
	if s.hasNames {
		return nil
	}
	names, err := s.Host.CertificateNames(ctx)
	if err != nil {
		return err
	}
	names = append(names, "localhost", "graven."+s.Kube.Namespace+".svc")
	slices.Sort(names)
	err = s.Host.SetCertificateNames(ctx, slices.Compact(names))
	s.hasNames = err == nil
	return err
}

// giveSecrets hands the files of the operator's Secrets to the hosts. It never takes one away: a deleted Secret must
// not destroy a key.
func (s steward) giveSecrets(ctx context.Context) (first error) {
	for _, kind := range slices.Sorted(maps.Keys(s.Secrets)) {
		files, err := s.secret(ctx, s.Secrets[kind])
		first = cmp.Or(first, err)
		for _, file := range slices.Sorted(maps.Keys(files)) {
			name := file
			if ending := path.Ext(file); slices.Contains([]string{".yaml", ".yml", ".key"}, ending) {
				name = strings.TrimSuffix(file, ending)
			}
			if !s.Host.Lacks(kind.Named(name), files[file]) {
				continue
			}
			if _, err := s.Host.GiveSecret(ctx, kind.Named(name), files[file]); err != nil {
				first = cmp.Or(first, fmt.Errorf("the Secret %s has the key %s: %w", s.Secrets[kind], file, err))
			}
		}
	}
	return first
}
