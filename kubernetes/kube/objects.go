package kube

import "slices"

const (
	// Driver is the name of Graven's CSI driver.
	Driver = "csi.graven.io"
	// ClusterLabel is the driver's topology. kubelet gives it to the nodes on which the driver runs.
	ClusterLabel = Driver + "/cluster"
)

// Fields is an object that is sent, or a part of one.
type Fields = map[string]any

// New returns an object with its further fields, such as "spec".
func New(api, kind string, m Meta, fields Fields) Fields {
	fields["apiVersion"], fields["kind"], fields["metadata"] = api, kind, m
	return fields
}

// Meta is an object's metadata.
type Meta struct {
	Name      string `json:"name,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	UID       string `json:"uid,omitempty"`
	// Version lets a write fail if the object has changed.
	Version     string            `json:"resourceVersion,omitempty"`
	Labels      map[string]string `json:"labels,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
	Owners      []Reference       `json:"ownerReferences,omitempty"`
	Deleted     string            `json:"deletionTimestamp,omitempty"`
}

// Reference names an object.
type Reference struct {
	API        string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace,omitempty"`
	Name       string `json:"name"`
	UID        string `json:"uid"`
	Controller bool   `json:"controller,omitempty"`
}

// AsOwner returns the Owners of an object that is deleted together with this one.
func (m Meta) AsOwner(api, kind string) []Reference {
	return []Reference{{API: api, Kind: kind, Name: m.Name, UID: m.UID, Controller: true}}
}

// Pod is a pod.
type Pod struct {
	Metadata Meta
	Spec     struct {
		NodeName, ServiceAccountName string
		Containers                   []struct{ Name, Image string }
		ImagePullSecrets             []struct{ Name string }
	}
	Status struct {
		Phase      string
		Conditions []struct{ Type, Status string }
	}
}

// Image returns the image of the pod's first container.
func (p *Pod) Image() string {
	if len(p.Spec.Containers) == 0 {
		return ""
	}
	return p.Spec.Containers[0].Image
}

// IsReady reports whether the pod's containers run, and have passed their probes.
func (p *Pod) IsReady() bool {
	return slices.Contains(p.Status.Conditions, struct{ Type, Status string }{"Ready", "True"})
}

// HasEnded reports whether kubelet will not start the pod's containers again.
func (p *Pod) HasEnded() bool { return p.Status.Phase == "Failed" || p.Status.Phase == "Succeeded" }

// PodTemplate is a pod that the Helm chart describes, and that Graven creates.
type PodTemplate struct {
	Metadata Meta
	Template struct {
		Metadata Meta
		Spec     Fields
	}
}

// Node is a node.
type Node struct {
	Metadata Meta
	Spec     struct {
		Unschedulable bool
		Taints        []struct{ Key string }
	}
	Status struct {
		Addresses []struct{ Type, Address string }
	}
}

// HasTaint reports whether the node has a taint with a key.
func (n *Node) HasTaint(key string) bool {
	return slices.Contains(n.Spec.Taints, struct{ Key string }{key})
}

// Secret is a secret.
type Secret struct {
	Data map[string][]byte
}

// PersistentVolume is a volume.
type PersistentVolume struct {
	Metadata Meta
	Spec     struct {
		Capacity         struct{ Storage string }
		ClaimRef         Reference
		CSI              struct{ Driver, VolumeHandle string }
		MountOptions     []string
		NodeAffinity     Fields
		StorageClassName string
	}
	Status struct{ Phase string }
}
