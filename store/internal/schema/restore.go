package schema

// ReconciledRecord is the result of comparing a restored volume with its object store. It has only
// the values in which the store differs. The next change of such a value removes it.
type ReconciledRecord struct {
	Header
	// Generation is the cluster generation of the comparison. A later generation ignores the record.
	Generation uint64 `json:"life"`
	// MovedFrom is the ID of the recorded store, if the volume is not there. Then nothing was compared.
	MovedFrom string `json:"moved_from,omitempty"`
	Name      string `json:"name,omitempty"`
	BlockSize int    `json:"block_size_bytes,omitempty"`
	// Owners describes the owner and the groups.
	Owners    string `json:"owners,omitempty"`
	Flattened bool   `json:"flattened,omitempty"`
	Deleted   bool   `json:"deleted,omitempty"`
}
