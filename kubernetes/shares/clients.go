package shares

import (
	"context"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/gravenio/graven/kubernetes/kube"
)

// clientsKey is the annotation of a server's pod that lists its clients. kubelet writes it into a file of the pod, and
// the server follows that file without a restart.
const clientsKey = "graven.io/clients"

// addressKeys are the annotations in which network plugins name addresses of a node; read-only.
var addressKeys = []string{
	"flannel.alpha.coreos.com/public-ip", "flannel.alpha.coreos.com/public-ipv6",
	"projectcalico.org/IPv4Address", "projectcalico.org/IPv6Address", "projectcalico.org/IPv4IPIPTunnelAddr",
	"projectcalico.org/IPv4VXLANTunnelAddr", "projectcalico.org/IPv6VXLANTunnelAddr",
	"projectcalico.org/IPv4WireguardInterfaceAddr", "projectcalico.org/IPv6WireguardInterfaceAddr",
	"k8s.ovn.org/node-gateway-router-lrp-ifaddrs",
}

// addressPattern finds the addresses in an annotation, which may be JSON; read-only.
var addressPattern = regexp.MustCompile(`[0-9a-fA-F.:]+`)

// node is what counts here of a Node.
type node struct {
	Metadata kube.Meta
	Spec     struct{ PodCIDRs []string }
	Status   struct{ Addresses []struct{ Address string } }
}

// ciliumNode is Cilium's record of a node.
type ciliumNode struct {
	Spec struct{ Addresses []struct{ IP string } }
}

// clientsOf returns the addresses from which the nodes of some attachments connect, sorted.
func (s *Servers) clientsOf(ctx context.Context, users []attachment) (all []netip.Addr, _ error) {
	for _, a := range users {
		if a.Spec.NodeName == "" {
			continue
		}
		name := url.PathEscape(a.Spec.NodeName)
		n, err := kube.Find[node](ctx, s.Kube, kube.Path("v1", "nodes", name))
		if err != nil {
			return nil, err
		}
		cilium, err := kube.Find[ciliumNode](ctx, s.Kube, kube.Path("cilium.io/v2", "ciliumnodes", name))
		if err != nil {
			return nil, err
		}
		if n != nil {
			all = append(all, n.addresses(cilium)...)
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all), nil
}

// addresses returns those of the node itself, and none that a pod can have. A node reaches a pod from its own address,
// or from that of its bridge or its tunnel, as its network plugin chooses.
func (n *node) addresses(cilium *ciliumNode) (all []netip.Addr) {
	notes := n.Metadata.Annotations
	for _, a := range n.Status.Addresses {
		all = append(all, addressesIn(a.Address)...)
	}
	for _, key := range addressKeys {
		all = append(all, addressesIn(addressPattern.FindAllString(notes[key], -1)...)...)
	}

	subnets := addressesIn(addressPattern.FindAllString(notes["k8s.ovn.org/node-subnets"], -1)...)
	hasCalico := notes["projectcalico.org/IPv4Address"] != "" || notes["projectcalico.org/IPv6Address"] != ""
	switch {
	case cilium != nil:
		for _, a := range cilium.Spec.Addresses {
			all = append(all, addressesIn(a.IP)...)
		}
	case len(subnets) > 0:
		for _, subnet := range subnets {
			all = append(all, subnet.Next().Next()) // OVN's management port
		}
	case hasCalico && notes["flannel.alpha.coreos.com/backend-type"] == "": // it gives pods any address of a subnet
	default:
		for _, subnet := range addressesIn(n.Spec.PodCIDRs...) {
			all = append(all, subnet, subnet.Next()) // flannel's tunnel, and most plugins' bridge
		}
	}
	return all
}

// addressesIn leaves out the texts that are no addresses, and the lengths of prefixes.
func addressesIn(texts ...string) (all []netip.Addr) {
	for _, text := range texts {
		text, _, _ = strings.Cut(text, "/")
		if a, err := netip.ParseAddr(text); err == nil && a.IsGlobalUnicast() && a.Zone() == "" {
			all = append(all, a.Unmap())
		}
	}
	return all
}

// clientsText is the list as the server reads it. It has the pod's own address, because that list can't be empty.
func (s share) clientsText() string {
	text := "127.0.0.1"
	for _, a := range s.clients {
		text += ", " + a.String()
	}
	return text
}

// makePolicy lets the clients through the chart's NetworkPolicy, which isolates all servers. Without the chart's
// policy, the share's own would isolate its server, so it is deleted.
func (s share) makePolicy(ctx context.Context) error {
	const api = "networking.k8s.io/v1"
	path := s.Own(api, "networkpolicies", s.meta.Name)
	ofChart, err := kube.Find[struct{}](ctx, s.Client, s.Own(api, "networkpolicies", template))
	if err != nil {
		return err
	}
	if ofChart == nil {
		return s.Delete(ctx, path)
	}

	var peers []kube.Fields
	for _, a := range s.clients {
		peers = append(peers, kube.Fields{"ipBlock": kube.Fields{"cidr": netip.PrefixFrom(a, a.BitLen())}})
	}
	spec := kube.Fields{"podSelector": kube.Fields{"matchLabels": s.meta.Labels}, "policyTypes": []string{"Ingress"}}
	if len(peers) > 0 { // a rule without peers admits all
		spec["ingress"] = []kube.Fields{{"from": peers, "ports": []kube.Fields{{"port": Port}}}}
	}
	return s.Apply(ctx, path, kube.New(api, "NetworkPolicy", s.meta, kube.Fields{"spec": spec}))
}
