package schema

// The table of TransferRecords, and their prefix.
const (
	TableTransfers  = "transfers"
	PrefixTransfers = Prefix + TableTransfers + "/"
)

// TransferRecord exists while a server looks for the owner of a download or an upload. It has a lease.
type TransferRecord struct {
	Header
	Transfer
	Owner *TransferOwner `json:"owner,omitempty"` // nil until one has accepted
}

// Transfer is a download or an upload that needs an owner.
type Transfer struct {
	VolumeID string `json:"volume_id"`
	// Target takes the place of VolumeID for a list of backups.
	Target string `json:"target,omitempty"`
	// JobID is the job of an upload, whose owner alone may accept. It is "" for a download.
	JobID string `json:"job_id,omitempty"`
	// Key names the key with which the server connects.
	Key string `json:"key"`
	// Urgent also offers the download to the volume's gateway if agents could take it.
	Urgent bool `json:"urgent,omitempty"`
	// Skip names the owners that have failed.
	Skip []string `json:"skip,omitempty"`
}

// TransferOwner says where the owner of a transfer waits for the server.
type TransferOwner struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	Key     string `json:"key"`
}
