package hostpod

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cluster/seats"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/kubernetes/kube"
)

// # The steward
//
// Some work concerns the whole cluster, and needs the authority's key, which only the members of etcd have: tokens for
// new nodes, the driver's Secret, the guards' budget, and the removal of lost hosts. The *steward* does it: the pod of
// the first member that is up. Each member decides in each round whether it is the steward, from the list of hosts.
// There is no lease, so two pods may act at once, and each task must bear that.

// steward is the pod that acts for the whole cluster, during one round.
type steward struct {
	*Pod
	*view
}

// isSteward lets a deleted pod go on with the work, but does not rely on one such pod: it may have lost its rights.
// Nor does it rely on a pod that can't reach Kubernetes.
func (p *Pod) isSteward(v *view) bool {
	first := func(counts func(*placed, peer) bool) string {
		for _, h := range v.hosts {
			isThere := func(pod peer) bool { return counts(&h, pod) && (h.Node == "" || h.Node == pod.node) }
			if h.State == manager.StateUp && h.Seat == seats.Voter &&
				slices.ContainsFunc(v.all.of(p.report.Authority, h.Name), isThere) {
				return h.Name
			}
		}
		return ""
	}
	staying := first(func(h *placed, pod peer) bool { return !pod.isDeleted && !h.CutOff })
	return staying == "" || p.host.Name == staying || p.host.Name == first(func(*placed, peer) bool { return true })
}

// govern does the work of a member. Each member closes the budget unless it knows that one host may go down.
func (p *Pod) govern(ctx context.Context) {
	v, unseen := p.readView(ctx)
	if !errors.Is(unseen, errNoAnswer) { // checkUp reports that
		p.note(ctx, "NoPeers", unseen)
	}
	s, isSteward := steward{p, &v}, unseen == nil && p.isSteward(&v)

	status, err := p.status(ctx)
	if isSafe := err == nil && apicall.ObstacleIn(status, "") == ""; !isSafe {
		p.safeSince = time.Time{}
	} else if p.safeSince.IsZero() {
		p.safeSince = time.Now()
	}
	switch {
	case err == nil && isSteward:
		err = s.keepBudget(ctx, status)
	case err != nil:
		err = p.keepClosed(ctx, v.budget, closedToAll)
	case p.safeSince.IsZero():
		err = p.keepClosed(ctx, v.budget, closed)
	}
	p.note(ctx, "NoDisruptionBudget", err)

	for _, task := range []struct {
		reason string
		do     func(context.Context) error
	}{
		{"GuardNotReady", s.checkGuardsReady},
		{"NoInvitation", s.invite},
		{"NoDriverSecret", s.keepDriverSecret},
		{"NoServiceName", s.addNames},
		{"SecretRefused", s.giveSecrets},
		{"HostWithoutPod", s.tendDown},
		{"FormerDaemon", s.endSuccessions},
		{"NoListOfLostHosts", s.forgetGivenUp},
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
	for _, h := range s.hosts {
		if h.Seat == seats.Voter {
			servers = append(servers, h.Address)
		}
	}
	return s.store(ctx, s.Secret, was, map[string][]byte{
		"api":    []byte(machine.URLs(servers, s.Ports.API)),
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
