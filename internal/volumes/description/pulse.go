package description

import (
	"encoding/json"
	"time"
)

// PulseEvery is how often a gateway stores the pulse of its open volume.
const PulseEvery = 10 * time.Second

// Pulse says which cluster uses a volume in a folder or a bucket. Other clusters reach such a store, too, and have no
// other way to learn of each other.
type Pulse struct {
	ClusterID string `json:"cluster_id"`
	Host      string `json:"host"`
	// Beat changes with each pulse.
	Beat string `json:"beat"`
	// Adopted says that the cluster has adopted the volume, so any other cluster's record of the volume is outdated.
	Adopted bool `json:"adopted,omitempty"`
}

// PulseObject returns the name of a volume's pulse.
func PulseObject(volumeID string) string { return volumeID + "/graven-pulse" }

// Encode returns the bytes that are stored.
func (p Pulse) Encode() []byte {
	b, _ := json.Marshal(p) // it has only strings and a bool
	return append(b, '\n')
}

// DecodePulse reads a pulse. A damaged pulse is the zero value, like a missing pulse.
func DecodePulse(b []byte) (p Pulse) {
	if json.Unmarshal(b, &p) != nil {
		return Pulse{}
	}
	return p
}
