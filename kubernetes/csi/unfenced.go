package csi

import (
	"context"
	"encoding/json"
	"net/url"
	"slices"

	"github.com/gravenio/graven/kubernetes/kube"
)

// privateKinds are the kinds of volumes that two pods never write to together; read-only.
var privateKinds = []string{"configMap", "downwardAPI", "emptyDir", "gitRepo", "image", "projected", "secret"}

// nodePod is what counts here of a pod.
type nodePod struct {
	Metadata kube.Meta
	Spec     struct {
		Containers, InitContainers []struct{ VolumeMounts, VolumeDevices []volumeUse }
		Tolerations                []toleration
		Volumes                    []map[string]json.RawMessage // each has its name, and its source under its kind
	}
	Status struct{ Phase string }
}

type volumeUse struct {
	Name     string
	ReadOnly bool
}

type toleration struct {
	Key, Operator, Effect string
	TolerationSeconds     *int64
}

// unfenced names a pod's volume for which a node must stay in service, or returns "". The taint starts the pod again
// on another node, while the first may go on writing. A node's status lists only the volumes that Kubernetes attaches,
// and so none of NFS, SMB or CephFS.
func (l *LostNodes) unfenced(ctx context.Context, node string) (string, error) {
	query := url.Values{"fieldSelector": {"spec.nodeName=" + node}}
	pods, err := kube.List[nodePod](ctx, l.client(), kube.Path("v1", "pods?"+query.Encode()))
	for _, p := range pods {
		if !p.wouldRunTwice() {
			continue
		}
		for _, volume := range p.Spec.Volumes {
			var name string
			_ = json.Unmarshal(volume["name"], &name) // Kubernetes requires it
			if safe, err := l.isSafe(ctx, &p, name, volume); !safe {
				return p.Metadata.Namespace + "/" + p.Metadata.Name + ": " + name, err
			}
		}
	}
	return "", err
}

// wouldRunTwice reports whether the pod may run, and the taint would start it on another node.
func (p *nodePod) wouldRunTwice() bool {
	isOfNode := slices.ContainsFunc(p.Metadata.Owners, func(o kube.Reference) bool {
		return o.Kind == "DaemonSet" || o.Kind == "Node"
	})
	// When the other taint evicts the pod, ours lets Kubernetes delete it without the node's word.
	stays := p.Metadata.Deleted == "" && p.outlasts(outOfService) && p.outlasts("node.kubernetes.io/unreachable")
	return !isOfNode && !stays && p.Status.Phase != "Succeeded" && p.Status.Phase != "Failed"
}

// outlasts reports whether the pod tolerates a taint, and none of its tolerations for that taint has a limit.
func (p *nodePod) outlasts(taint string) (tolerates bool) {
	for _, t := range p.Spec.Tolerations {
		if !slices.Contains([]string{"", taint}, t.Key) || !slices.Contains([]string{"", "NoExecute"}, t.Effect) {
			continue
		}
		if t.TolerationSeconds != nil {
			return false
		}
		tolerates = tolerates || t.Operator == "Exists"
	}
	return tolerates
}

func (p *nodePod) writesTo(volume string) bool {
	for _, c := range slices.Concat(p.Spec.Containers, p.Spec.InitContainers) {
		if slices.Contains(slices.Concat(c.VolumeMounts, c.VolumeDevices), volumeUse{Name: volume}) {
			return true
		}
	}
	return false
}

// isSafe reports whether a second pod can do no harm by a volume. An unknown kind is not safe, and neither is a
// hostPath, at which the nodes may have mounted shared storage.
func (l *LostNodes) isSafe(
	ctx context.Context, p *nodePod, name string, volume map[string]json.RawMessage,
) (bool, error) {
	for kind, text := range volume {
		var source struct {
			ClaimName string
			ReadOnly  bool
		}
		switch {
		case kind == "name":
		case json.Unmarshal(text, &source) != nil:
			return false, nil
		case source.ReadOnly, slices.Contains(privateKinds, kind), !p.writesTo(name):
			return true, nil
		case kind == "persistentVolumeClaim":
			return l.isSafeClaim(ctx, p.Metadata.Namespace, source.ClaimName)
		case kind == "ephemeral":
			return l.isSafeClaim(ctx, p.Metadata.Namespace, p.Metadata.Name+"-"+name)
		}
	}
	return false, nil
}

// isSafeClaim reports whether a claim has no volume, one of Graven's, or a folder or a disk that is bound to its node.
func (l *LostNodes) isSafeClaim(ctx context.Context, namespace, name string) (bool, error) {
	type claim struct{ Spec struct{ VolumeName string } }
	type volume struct {
		Spec struct {
			CSI             struct{ Driver string }
			Local, HostPath *struct{}
			NodeAffinity    struct{ Required nodeSelector }
		}
	}
	path := kube.Path("v1", "namespaces", namespace, "persistentvolumeclaims", name)
	c, err := kube.Find[claim](ctx, l.client(), path)
	if c == nil || c.Spec.VolumeName == "" {
		return c != nil, err
	}
	v, err := kube.Find[volume](ctx, l.client(), kube.Path("v1", "persistentvolumes", c.Spec.VolumeName))
	if v == nil {
		return false, err
	}
	isLocal := v.Spec.NodeAffinity.Required.namesOneNode() && (v.Spec.Local != nil || v.Spec.HostPath != nil)
	return v.Spec.CSI.Driver == Name || isLocal, nil
}

// nodeSelector chooses the nodes that fulfill all requirements of any term.
type nodeSelector struct {
	NodeSelectorTerms []struct{ MatchExpressions, MatchFields []nodeRequirement }
}

type nodeRequirement struct {
	Key, Operator string
	Values        []string
}

// namesOneNode tells a node's own disk from shared storage that several nodes have mounted.
func (s nodeSelector) namesOneNode() bool {
	if len(s.NodeSelectorTerms) != 1 {
		return false
	}
	term := s.NodeSelectorTerms[0]
	return slices.ContainsFunc(slices.Concat(term.MatchExpressions, term.MatchFields), func(r nodeRequirement) bool {
		isName := r.Key == "kubernetes.io/hostname" || r.Key == "metadata.name"
		return isName && r.Operator == "In" && len(r.Values) == 1
	})
}
