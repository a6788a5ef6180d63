package csi

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/internal/volumes/claim"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/openapi"
)

const (
	outOfService = "node.kubernetes.io/out-of-service"
	taintValue   = "graven" // tells our taint from an operator's
	lookEvery    = 10 * time.Second
)

// LostNodes marks nodes as out of service, so that Kubernetes starts their pods elsewhere. Without that, those of a
// StatefulSet wait for an operator. It marks no node that has attached another driver's volume, or whose pods write to
// other storage than Graven's, since nothing may fence the node there.
type LostNodes struct {
	Controller *Controller
	Kubernetes string // the URL of its API
	HTTP       *http.Client
	Token      func() (string, error)
	After      time.Duration // for which Kubernetes has not heard of the node
	Logger     *slog.Logger

	silentSince map[string]time.Time
}

// kubeNode is what counts here of a Node of Kubernetes.
type kubeNode struct {
	Metadata struct {
		Name, ResourceVersion string
		Annotations           map[string]string
	}
	Spec   struct{ Taints []map[string]any }
	Status struct {
		Conditions      []condition
		VolumesAttached []struct{ Name string }
		VolumesInUse    []string // kubelet has begun to mount these
	}
}

type condition struct {
	Type, Status      string
	LastHeartbeatTime time.Time // when kubelet has last reported it
}

func (n *kubeNode) ready() condition {
	for _, c := range n.Status.Conditions {
		if c.Type == "Ready" {
			return c
		}
	}
	return condition{}
}

func (n *kubeNode) isReady(status string) bool { return n.ready().Status == status }

// Run looks at the nodes until ctx ends.
func (l *LostNodes) Run(ctx context.Context) {
	for {
		if err := l.Look(ctx, time.Now()); err != nil && ctx.Err() == nil {
			l.Logger.Warn("lost nodes can't be marked", "err", err)
		}
		if wait.Sleep(ctx, lookEvery) != nil {
			return
		}
	}
}

// Look marks the nodes that are lost, and unmarks those that are back.
func (l *LostNodes) Look(ctx context.Context, now time.Time) error {
	before := l.silentSince
	l.silentSince = map[string]time.Time{}
	// The list is from the server's cache. A change compares the version.
	nodes, err := kube.List[kubeNode](ctx, l.client(), kube.Path("v1", "nodes?resourceVersion=0"))
	for _, n := range nodes {
		if name := n.Metadata.Name; n.isReady("Unknown") {
			if l.silentSince[name] = before[name]; before[name].IsZero() {
				l.silentSince[name] = now
			}
		}
	}
	most := 2*len(l.silentSince) > len(nodes) // then the fault is more likely Kubernetes' own
	for _, n := range nodes {
		since, silent := l.silentSince[n.Metadata.Name]
		switch i := slices.IndexFunc(n.Spec.Taints, func(t map[string]any) bool { return t["key"] == outOfService }); {
		case i >= 0 && n.Spec.Taints[i]["value"] == taintValue && n.isReady("True"):
			err = errors.Join(err, l.setTaints(ctx, &n, slices.Delete(n.Spec.Taints, i, i+1), "a node is back in service"))
		case i < 0 && silent && !most && now.Sub(since) >= l.After:
			err = errors.Join(err, l.mark(ctx, &n))
		}
	}
	return err
}

// mark marks a silent node, unless one of its volumes is another driver's, or still has a gateway there.
//
// Nothing fences the NFS client of a share, and kubelet can be silent while the pods go on. So a node with a share
// needs a second sign that it is lost: its agent is down, or it has no agent and the gateways of its disks are gone.
func (l *LostNodes) mark(ctx context.Context, n *kubeNode) error {
	var ids map[string]string // by driver
	_ = json.Unmarshal([]byte(n.Metadata.Annotations["csi.volume.kubernetes.io/nodeid"]), &ids)
	if len(n.Status.VolumesAttached) == 0 || ids[Name] == "" {
		return nil
	}
	var hasShare, lostGateway bool
	for _, attached := range n.Status.VolumesAttached {
		name, ours := strings.CutPrefix(attached.Name, "kubernetes.io/csi/"+Name+"^")
		if !ours {
			return nil
		}
		v, err := l.Controller.find(ctx, claim.VolumeOf(name))
		if err != nil || (v != nil && isUsedBy(v, ids[Name])) {
			return err
		}
		if claim.IsShare(name) {
			hasShare = true
		} else if v != nil && v.Log.Writer == nil && slices.Contains(n.Status.VolumesInUse, attached.Name) {
			lostGateway = true
		}
	}

	if volume, err := l.unfenced(ctx, n.Metadata.Name); err != nil {
		return err
	} else if volume != "" {
		l.Logger.Warn("a silent node stays in service, since a pod may still write to storage that Graven can't "+
			"fence; if the node is off, give it the taint "+outOfService, "node", n.Metadata.Name, "volume", volume)
		return nil
	}
	if hasShare {
		up, down, err := l.agentsOn(ctx, n, ids[Name])
		if err != nil {
			return err
		}
		if up > 0 || (down == 0 && !lostGateway) {
			l.Logger.Info("a silent node stays in service, since its pods may still write to a share",
				"node", n.Metadata.Name, "agents_up", up)
			return nil
		}
	}
	return l.setTaints(ctx, n, append(n.Spec.Taints, map[string]any{"key": outOfService, "value": taintValue, "effect": "NoExecute"}), "a node is lost, and is marked as out of service")
}

// agentsOn counts the agents of a node, which has an ID in the driver. An agent that was down while kubelet still
// reported says nothing about the node, unless both have stopped in one shutdown.
func (l *LostNodes) agentsOn(ctx context.Context, n *kubeNode, id string) (up, down int, err error) {
	const shutdownTime = time.Minute
	heard, err := l.lastHeard(ctx, n)
	if err != nil {
		return 0, 0, err
	}
	agents, err := l.Controller.agents(ctx)
	for _, a := range agents {
		switch {
		case a.Labels[labels.Node] != n.Metadata.Name && nodePrefix+a.Labels["host"] != id:
		case a.DownSince != nil && heard.After(a.DownSince.Add(shutdownTime)):
		case a.State == openapi.DaemonDown || a.DownSince != nil:
			down++
		default:
			up++
		}
	}
	return up, down, err
}

// lastHeard returns when a node's kubelet has last reported. kubelet renews the node's Lease every ten seconds, but
// writes an unchanged status only every five minutes.
func (l *LostNodes) lastHeard(ctx context.Context, n *kubeNode) (time.Time, error) {
	path := kube.Path("coordination.k8s.io/v1", "namespaces/kube-node-lease/leases", url.PathEscape(n.Metadata.Name))
	lease, err := kube.Find[struct{ Spec struct{ RenewTime time.Time } }](ctx, l.client(), path)
	if lease == nil {
		return n.ready().LastHeartbeatTime, err
	}
	return lease.Spec.RenewTime, nil
}

func (l *LostNodes) setTaints(ctx context.Context, n *kubeNode, taints []map[string]any, news string) error {
	err := l.client().Merge(ctx, kube.Path("v1", "nodes", url.PathEscape(n.Metadata.Name)), kube.Fields{
		"metadata": kube.Fields{"resourceVersion": n.Metadata.ResourceVersion}, "spec": kube.Fields{"taints": taints},
	})
	if err == nil {
		l.Logger.Warn(news, "node", n.Metadata.Name)
	}
	return err
}

func (l *LostNodes) client() *kube.Client {
	return &kube.Client{URL: l.Kubernetes, HTTP: l.HTTP, Token: l.Token}
}

// isUsedBy reports whether a node runs the volume's gateway, or is connected to that gateway.
func isUsedBy(v *openapi.Volume, node string) bool {
	return v.Log.Writer != nil && nodePrefix+v.Log.Writer.Host == node ||
		v.Clients != nil && slices.ContainsFunc(v.Clients.Items, func(c openapi.VolumeClient) bool { return c.Connection != nil && nodePrefix+c.Name == node })
}
