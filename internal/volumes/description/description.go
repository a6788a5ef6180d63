package description

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
)

// MaxBytes is the size of the largest description.
const MaxBytes = 64 << 10

// Description is the part of a volume's record that its objects don't have.
type Description struct {
	VolumeID  string  `json:"volume_id"`
	Name      string  `json:"name"`
	SizeBytes int64   `json:"size_bytes,omitempty"`
	BlockSize int32   `json:"block_size_bytes,omitempty"`
	Origin    *Origin `json:"cloned_from,omitempty"`
	// Deleted says that only its clones need the objects.
	Deleted bool `json:"deleted,omitempty"`

	Owner  string   `json:"owner,omitempty"`
	Groups []string `json:"groups,omitempty"`

	InitialFormat int32 `json:"initial_format,omitempty"`
	Copies        int32 `json:"copies,omitempty"` // 0 for two
	MinCopies     int32 `json:"min_copies,omitempty"`
	Replicas      int32 `json:"replicas,omitempty"`
	AckQuorum     int32 `json:"ack_quorum,omitempty"`
	LogBytes      int64 `json:"log_capacity_bytes,omitempty"`

	// Spec has the options that the members above lack. [Description.Specification] returns all of them.
	Spec spec.Spec `json:"spec,omitzero"`
	// Parties are the groups of clients for which the volume's group counts. They are nil without a group, and in
	// descriptions that were stored before 0.12.0.
	Parties *[]string `json:"parties,omitempty"`
}

// KnownParties returns Parties. A stored description may lack them, but a volume without groups of clients had
// none. So the hosts' group, which an admin's recovery adds, joins no guests.
func (d *Description) KnownParties() *[]string {
	if d.Parties == nil && len(d.Groups) == 0 && d.Spec.Together != "" {
		return &[]string{}
	}
	return d.Parties
}

// Origin is the snapshot as which a clone began.
type Origin struct {
	VolumeID   string `json:"volume_id"`
	SnapshotID string `json:"snapshot_id"`
	Volume     string `json:"volume"`
	Snapshot   string `json:"snapshot"`
}

// Of returns the description of a volume.
func Of(v *openapi.Volume) *Description {
	d := &Description{
		VolumeID: v.VolumeID, Name: v.Name, SizeBytes: v.SizeBytes, Deleted: v.State == openapi.VolumeDeleting, Owner: v.Log.Owner, Groups: v.Log.Groups,
		BlockSize: v.BlockSizeBytes, InitialFormat: v.InitialFormat, AckQuorum: v.Log.AckQuorum, LogBytes: v.Log.CapacityBytes,
	}
	if v.WantedCopies > 2 {
		d.Copies = v.WantedCopies
	}
	if c := v.ClonedFrom; c != nil {
		d.Origin = &Origin{VolumeID: c.VolumeID, SnapshotID: c.SnapshotID, Volume: c.Volume, Snapshot: c.Snapshot}
	}
	if v.Protection != nil {
		d.Parties = v.Protection.Parties
	}
	rest := spec.Inheritable(spec.OfVolume(v), spec.Spec{})
	d.Replicas, d.MinCopies = rest.Replicas, rest.MinCopies
	rest.BlockSizeBytes, rest.Owner, rest.Groups = 0, "", nil
	rest.MinCopies, rest.Replicas, rest.AckQuorum, rest.LogCapacityBytes = 0, 0, 0, 0
	if d.Copies > 0 {
		rest.Copies = 0
	}
	d.Spec = rest
	return d
}

// Specification returns the volume's specification, as far as the description has it.
func (d *Description) Specification() spec.Spec {
	return spec.Or(d.Spec, spec.Spec{
		BlockSizeBytes: d.BlockSize, Owner: d.Owner, Groups: d.Groups, Copies: d.Copies, MinCopies: d.MinCopies,
		Replicas: d.Replicas, AckQuorum: d.AckQuorum, LogCapacityBytes: d.LogBytes,
	})
}

// Matches reports whether the description has those values of a volume that its objects don't have.
func (d *Description) Matches(v *openapi.Volume) bool {
	return d.Name == v.Name && d.BlockSize == v.BlockSizeBytes && d.Owner == v.Log.Owner && slices.Equal(d.Groups, v.Log.Groups) && (d.Origin == nil) == (v.ClonedFrom == nil)
}

// IsNewerThan reports whether the stored description may be newer than a volume's record, because etcd was restored. Then it must not be replaced.
func IsNewerThan(v *openapi.Volume) bool {
	return v.Unreconciled || slices.ContainsFunc(v.Differences, func(d openapi.Difference) bool { return d.Kind != openapi.DifferenceClone })
}

// Object returns the name of a volume's description in a folder or a bucket.
func Object(volumeID string) string { return volumeID + "/graven-volume" }

// Encode returns the bytes that are stored.
func (d *Description) Encode() []byte {
	b, err := json.Marshal(d)
	if err != nil {
		panic(err) // it has only strings and numbers
	}
	return append(b, '\n')
}

// Decode reads the description of the volume with this ID.
func Decode(b []byte, volumeID string) (*Description, error) {
	var d Description
	if err := json.Unmarshal(b, &d); err != nil {
		return nil, fmt.Errorf("the description of volume %s is damaged: %w", volumeID, err)
	}
	if d.VolumeID != volumeID {
		return nil, fmt.Errorf("the description of volume %s is that of %.40q", volumeID, d.VolumeID)
	}
	return &d, nil
}

// Sum returns the checksum by which an agent reports which description it has.
func Sum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }
