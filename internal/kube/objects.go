package kube

// Driver is the name of Graven's CSI driver.
const Driver = "csi.graven.io"

// Fields is an object that is sent, or a part of one.
type Fields = map[string]any

// New returns an object with its further fields, such as "spec".
func New(api, kind string, m Meta, fields Fields) Fields {
	fields["apiVersion"], fields["kind"], fields["metadata"] = api, kind, m
	return fields
}

// Meta is an object's metadata.
type Meta struct {
	Name        string            `json:"name,omitempty"`
	Namespace   string            `json:"namespace,omitempty"`
	UID         string            `json:"uid,omitempty"`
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
	Spec     struct{ NodeName string }
	Status   struct{ Phase string }
}

// PodTemplate is a pod that the Helm chart describes, and that Graven creates.
type PodTemplate struct {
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
