package hostpod

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/kubernetes/kube"
)

const (
	invitations = "graven-invitations"
	// uninitialized is the taint of a node until the cloud's controller has given it its labels.
	uninitialized = "node.cloudprovider.kubernetes.io/uninitialized"
)

// invitation is the steward's answer to a pod.
type invitation struct {
	Ask     string `json:"ask"`
	Token   string `json:"token,omitempty"`
	Returns bool   `json:"returns,omitempty"` // a host of that name is down, or the steward has given it up
	Refusal string `json:"refusal,omitempty"`
}

// enter founds the cluster, or joins it.
func (p *Pod) enter(ctx context.Context) error {
	disks, noDisks := p.disks()
	holds := nothing
	if p.host.Stage == manager.Joining || p.Machine.HasData(disks) {
		holds = data
	}
	if p.host.Stage == manager.Outside && holds == data { // the machine may have been renamed
		p.host.Name = cmp.Or(p.legacy.Host, p.host.Name)
	}
	i, err := p.invitation(ctx, holds)
	if err = cmp.Or(err, noDisks, p.Machine.Prepare()); err != nil {
		return err
	}
	flags, err := p.setupFlags(disks)
	switch {
	case err != nil:
		return err
	case i == nil && p.refused != nil: // the event must not change while the pod waits for its next token
		return p.refused
	case i == nil:
		return p.found(ctx, flags)
	case holds == data && !i.Returns && p.host.Stage == manager.Outside:
		err := fmt.Errorf("node %s has data of a host that has left, or of another cluster", p.self.Spec.NodeName)
		return fault.WithHint(err, "remove the node's label; or empty its folder and disks, so that it joins anew")
	}
	return p.join(ctx, i, flags)
}

// invitation asks for a token, and returns nil until the steward has answered.
func (p *Pod) invitation(ctx context.Context, holds holding) (*invitation, error) {
	p.ask = cmp.Or(p.ask, rand.Text())
	if err := p.tell(ctx, holds); err != nil {
		return nil, err
	}
	answers, err := p.secret(ctx, invitations)
	var i invitation
	if err != nil || json.Unmarshal(answers[p.Name], &i) != nil || i.Ask != p.ask {
		return nil, err
	}
	if i.Refusal != "" {
		p.ask, p.refused = "", errors.New(i.Refusal)
		return nil, p.refused
	}
	return &i, nil
}

func (p *Pod) join(ctx context.Context, i *invitation, flags []string) error {
	if i.Returns {
		flags = append(flags, "--keep-data")
	}
	p.Logger.Info("joining the cluster", "in_former_place", i.Returns)
	p.refused = p.Cluster(ctx, i.Token, append([]string{"join", "-"}, flags...)...)
	p.ask = "" // the token may be used, or have expired
	return p.refused
}

// found creates the cluster, if that is this pod's task.
func (p *Pod) found(ctx context.Context, flags []string) error {
	if err := p.checkMayFound(ctx); err != nil {
		return err
	}
	if err := p.checkNeverUsed(ctx); err != nil {
		return err
	}
	// Of two pods that claim at once, at least one sees the other's claim. The next round withdraws a claim.
	if err := p.tell(ctx, claim); err != nil {
		return err
	}
	if err := p.checkMayFound(ctx); err != nil {
		return err
	}
	p.Logger.Info("creating the cluster")
	// A node that joins later may be one of Kubernetes' control plane, whose etcd has the usual port.
	port := strconv.Itoa(int(p.Ports.SpareEtcd()))
	return p.Cluster(ctx, "", append([]string{"init", "--etcd-port", port}, flags...)...)
}

func (p *Pod) checkMayFound(ctx context.Context) error {
	all, err := p.peers(ctx)
	if err != nil {
		return err
	}
	return all.checkMayFound(p.self.Spec.NodeName)
}

// checkNeverUsed refuses a new cluster where Kubernetes remembers a former one, whose nodes may only be down.
func (p *Pod) checkNeverUsed(ctx context.Context) error {
	const remedy = "bring its nodes and their folders back, or recover it from its kit; to give it up, delete "
	volumes, err := kube.List[kube.PersistentVolume](ctx, p.Kube, kube.Path("v1", "persistentvolumes"))
	if err != nil {
		return err
	}
	if slices.ContainsFunc(volumes, func(v kube.PersistentVolume) bool { return v.Spec.CSI.Driver == kube.Driver }) {
		err := errors.New("no cluster is created, because Kubernetes has PersistentVolumes of a former one")
		return fault.WithHint(err, remedy+"them")
	}
	secret, err := p.secret(ctx, p.Secret)
	if secret != nil {
		err := fmt.Errorf("no cluster is created, because the Secret %s belongs to a former one", p.Secret)
		return fault.WithHint(err, remedy+"the Secret")
	}
	return err
}

// move has a host that has lost its address join again. A token shows that the cluster works without this host, so
// the host can give up its member.
func (p *Pod) move(ctx context.Context) error {
	address, err := p.address()
	if err != nil {
		return err
	}
	i, err := p.invitation(ctx, cluster)
	if err == nil && i == nil {
		err = fmt.Errorf("this node's address has changed from %s to %s, and the cluster has not admitted it again",
			p.host.Address, address)
		return cmp.Or(p.refused, fault.WithHint(err, "most of the members must be up at their former addresses"))
	}
	if err != nil {
		return err
	}
	p.Logger.Warn("the node has a new address", "former", p.host.Address, "address", address)
	return p.Host.Leave(ctx, true) // the next round joins
}

func (p *Pod) setupFlags(disks []string) ([]string, error) {
	if p.node.HasTaint(uninitialized) {
		err := fmt.Errorf("node %s has the taint %s, so it may lack its zone", p.node.Metadata.Name, uninitialized)
		return nil, fault.WithHint(err, "find out why the cloud's controller does not remove it")
	}
	address, err := p.address()
	flags := append([]string{"--address", address.String()}, p.Flags...)
	for _, dir := range disks {
		flags = append(flags, "--store-dir", dir)
	}
	for _, label := range p.agentLabels() {
		flags = append(flags, "--label", label[0]+"="+label[1])
	}
	return flags, err
}

// agentLabels returns the keys and the values that the agent gets from its node.
func (p *Pod) agentLabels() [][2]string {
	of := p.node.Metadata
	return slices.DeleteFunc([][2]string{
		{labels.Node, of.Name},
		{"zone", of.Labels["topology.kubernetes.io/zone"]},
		{"rack", of.Labels["graven.io/rack"]},
	}, func(label [2]string) bool { return label[1] == "" || !labels.IsValue(label[1]) })
}

// address returns the address that the node has now.
func (p *Pod) address() (netip.Addr, error) {
	if p.Network.IsValid() {
		return machine.AddressIn(p.Network)
	}
	for _, a := range p.node.Status.Addresses {
		if address, err := netip.ParseAddr(a.Address); err == nil && a.Type == "InternalIP" {
			if p.Machine.CheckAddress(address) == nil {
				return address, nil
			}
		}
	}
	err := fmt.Errorf("node %s does not have any of its InternalIP addresses", p.node.Metadata.Name)
	return netip.Addr{}, fault.WithHint(err, "correct kubelet's --node-ip, or set the chart's cluster.network")
}
