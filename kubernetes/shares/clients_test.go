package shares

import (
	"fmt"
	"testing"

	"github.com/gravenio/graven/kubernetes/internal/kubetest"
)

// admitted returns the clients of a share: those of its running server, of its next server, and of its policy.
func admitted(k *kubetest.API, name string) [3]string {
	const key = "graven.io/clients"
	return [3]string{
		fmt.Sprint(k.Field("pods/"+name+"-0", "metadata", "annotations", key)),
		fmt.Sprint(k.Field("statefulsets/"+name, "spec", "template", "metadata", "annotations", key)),
		fmt.Sprint(k.Field("networkpolicies/"+name, "spec", "ingress")),
	}
}

func TestServerAdmitsOnlyTheNodesThatHaveItAttached(t *testing.T) {
	const volume = "csi-nfs-files"
	k, name := kubetest.New(t), nameOf(volume)
	s := &Servers{Kube: k.Client}
	k.Set("podtemplates/graven-share", "template: {spec: {}}")
	k.Set("networkpolicies/graven-share", "spec: {}")
	k.Set("pods/"+name+"-0", "status: {containerStatuses: [{state: {running: {}}}]}")
	for pv, handle := range map[string]string{"a": volume, "b": volume, "c": "csi-nfs-other"} {
		k.Set("persistentvolumes/"+pv, "spec: {csi: {driver: csi.graven.io, volumeHandle: "+handle+"}}")
		k.Set("volumeattachments/"+pv, "spec: {nodeName: "+pv+", source: {persistentVolumeName: "+pv+"}}")
	}
	for node, address := range map[string]string{"a": "10.0.0.1", "b": "'fd00::2'", "c": "10.0.0.3"} {
		k.Set("nodes/"+node, "status: {addresses: [{address: "+address+"}, {address: name}]}")
	}
	want := func(err error, clients, blocks string) {
		t.Helper()
		want := [3]string{clients, clients, "[map[from:[" + blocks + "] ports:[map[port:2049]]]]"}
		if blocks == "" {
			want[2] = "<nil>" // an empty list of peers would admit all
		}
		if got := admitted(k, name); err != nil || got != want {
			t.Fatalf("admitted: %q, want %q; error: %v", got, want, err)
		}
	}
	const a, b = "map[ipBlock:map[cidr:10.0.0.1/32]]", "map[ipBlock:map[cidr:fd00::2/128]]"

	_, err := s.Start(t.Context(), volume)
	want(err, "127.0.0.1, 10.0.0.1, fd00::2", a+" "+b)
	k.Set("volumeattachments/a", "status: {attachmentMetadata: {"+AddressKey+": 10.96.0.7}}")
	want(s.keep(t.Context()), "127.0.0.1, 10.0.0.1, fd00::2", a+" "+b)
	k.Set("volumeattachments/b", "metadata: {deletionTimestamp: now}")
	want(s.Release(t.Context(), volume), "127.0.0.1, 10.0.0.1", a)
	k.Remove("nodes/a")
	want(s.keep(t.Context()), "127.0.0.1", "")

	k.Remove("networkpolicies/graven-share")
	if err := s.keep(t.Context()); err != nil || k.Field("networkpolicies/"+name, "kind") != nil {
		t.Errorf("the share keeps its policy without the chart's; error: %v", err)
	}
}

func TestNodeIsAdmittedAtItsPluginsAddresses(t *testing.T) {
	const volume = "csi-nfs-files"
	for _, c := range []struct{ plugin, annotations, cilium, want string }{
		{"flannel", "", "", "10.244.1.0, 10.244.1.1"},
		{
			"Calico", "projectcalico.org/IPv4Address: 10.0.0.1/24, projectcalico.org/IPv4IPIPTunnelAddr: 10.244.9.64",
			"",
			"10.244.9.64",
		},
		{
			"Canal", "projectcalico.org/IPv4Address: 10.0.0.1/24, flannel.alpha.coreos.com/backend-type: vxlan", "",
			"10.244.1.0, 10.244.1.1",
		},
		{"Cilium", "", "spec: {addresses: [{ip: 10.244.7.31}]}", "10.244.7.31"},
		{
			"OVN", `k8s.ovn.org/node-subnets: '{"default":["10.128.2.0/23"]}', ` +
				`k8s.ovn.org/node-gateway-router-lrp-ifaddrs: '{"default":{"ipv4":"100.64.0.4/16"}}'`, "",
			"10.128.2.2, 100.64.0.4",
		},
	} {
		k := kubetest.New(t)
		k.Set("podtemplates/graven-share", "template: {spec: {}}")
		k.Set("persistentvolumes/a", "spec: {csi: {driver: csi.graven.io, volumeHandle: "+volume+"}}")
		k.Set("volumeattachments/a", "spec: {nodeName: a, source: {persistentVolumeName: a}}")
		k.Set("nodes/a", "{metadata: {annotations: {"+c.annotations+"}}, spec: {podCIDRs: [10.244.1.0/24]}, "+
			"status: {addresses: [{address: 10.0.0.1}]}}")
		if c.cilium != "" {
			k.Set("ciliumnodes/a", c.cilium)
		}
		_, err := (&Servers{Kube: k.Client}).Start(t.Context(), volume)
		if got, want := admitted(k, nameOf(volume))[1], "127.0.0.1, 10.0.0.1, "+c.want; err != nil || got != want {
			t.Errorf("%s: %s, want %s; error: %v", c.plugin, got, want, err)
		}
	}
}
