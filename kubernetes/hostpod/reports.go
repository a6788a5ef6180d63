package hostpod

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/kubernetes/kube"
)

const (
	reportKey = "graven.io/host"
	// leastHosts lets a volume survive the loss of a host.
	leastHosts = 3
)

// holding says what a node's folder and disks have. It is "" until the pod has reported.
type holding string

const (
	nothing holding = "nothing"
	claim   holding = "claim" // the pod is about to found the cluster, or has begun
	data    holding = "data"  // of a host that is in no cluster
	cluster holding = "cluster"
)

// report is what a pod tells the others.
type report struct {
	Name      string     `json:"name"` // of the host
	Holds     holding    `json:"holds"`
	Authority string     `json:"authority,omitempty"` // see authorityOf
	Ask       string     `json:"ask,omitempty"`       // is new for each token that the pod wants
	Address   netip.Addr `json:"address,omitzero"`    // at which it wants to join
}

// peer is a pod of the DaemonSet.
type peer struct {
	report
	pod, node string
	isDeleted bool
}

func peerOf(p *kube.Pod) peer {
	one := peer{pod: p.Metadata.Name, node: p.Spec.NodeName, isDeleted: p.Metadata.Deleted != ""}
	_ = json.Unmarshal([]byte(p.Metadata.Annotations[reportKey]), &one.report) // else it has not reported
	return one
}

// peers are all pods of the DaemonSet, and an empty one for each that it has yet to create.
type peers []peer

// authorityOf returns what stands for the cluster with this certificate in PEM, or "".
func authorityOf(certificate []byte) string {
	block, _ := pem.Decode(certificate)
	if block == nil {
		return ""
	}
	return shortHash(string(block.Bytes))
}

func shortHash(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

// nodesThat returns the sorted nodes of the pods with one of these holdings.
func (all peers) nodesThat(hold ...holding) (nodes []string) {
	for _, p := range all {
		if slices.Contains(hold, p.Holds) {
			nodes = append(nodes, cmp.Or(p.node, "a node without a pod yet"))
		}
	}
	slices.Sort(nodes)
	return nodes
}

func listed(nodes []string) string { return words.List(nodes[:min(len(nodes), 5)]) }

// errOtherFounder says that a pod has only to wait for a token.
var errOtherFounder = errors.New("another node creates the cluster")

// checkMayFound returns nil if the pod on a node is the one that creates a cluster.
func (all peers) checkMayFound(node string) error {
	others := slices.DeleteFunc(slices.Clone(all), func(p peer) bool { return p.node == node })
	if nodes := all.nodesThat(cluster); len(nodes) > 0 {
		err := fmt.Errorf("the cluster of %s has not admitted this node", listed(nodes))
		return fault.WithHint(err, "most of its members must be up: look at the events of their pods")
	}
	if nodes := all.nodesThat(data); len(nodes) > 0 {
		err := fmt.Errorf("no cluster is created, because there is data of a former one on %s", listed(nodes))
		return fault.WithHint(err, "restore that cluster, or empty the folder and the disks there")
	}
	if len(all) < leastHosts {
		err := fmt.Errorf("a cluster needs %d nodes, and the chart's cluster.nodeSelector has %d", leastHosts, len(all))
		return fault.WithHint(err, "label more nodes")
	}
	if nodes := others.nodesThat(""); len(nodes) > 0 {
		err := fmt.Errorf("no cluster is created until it is known whether there is data on %s", listed(nodes))
		return fault.WithHint(err, "find out why the pod graven-host does not run there, or remove the node's label")
	}
	if slices.ContainsFunc(others, func(p peer) bool { return p.Holds == claim || p.node < node }) {
		return errOtherFounder
	}
	return nil
}

// leading returns the authority that more pods have than any other can get, or "".
func (all peers) leading() string {
	votes := map[string]int{}
	for _, p := range all {
		if p.Authority != "" {
			votes[p.Authority]++
		}
	}
	unknown := len(all.nodesThat(""))
	for authority, count := range votes {
		best := 0
		for other, n := range votes {
			if other != authority {
				best = max(best, n)
			}
		}
		if count > best+unknown {
			return authority
		}
	}
	return ""
}

// of returns the pods of one of a cluster's hosts.
func (all peers) of(authority, host string) peers {
	return slices.DeleteFunc(slices.Clone(all), func(p peer) bool {
		return p.Authority != authority || !strings.EqualFold(p.Name, host)
	})
}

func (all peers) hasOn(node string) bool {
	return slices.ContainsFunc(all, func(p peer) bool { return p.node == node })
}
