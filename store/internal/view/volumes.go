package view

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
)

// NameOfVolume also knows the volumes that were deleted before their clones.
func (v *View) NameOfVolume(id string) string {
	v.RLock()
	defer v.RUnlock()
	return v.Tables.VolumeName(id, "")
}

// IsGateway reports whether a writer serves its volume.
func IsGateway(w *schema.WriterRecord) bool {
	return w != nil && !w.Recovering && w.Name != CommandName
}

// OriginIDs is that of the tables.
func (v *View) OriginIDs(id string) []string {
	v.RLock()
	defer v.RUnlock()
	return v.Tables.OriginIDs(id)
}

// VolumeLog returns the row of a volume's log, or nil.
func (t *Tables) VolumeLog(id string) *LogRow {
	if v := t.Volumes[id]; v != nil && v.Rec != nil {
		return t.Logs[v.Rec.LogID]
	}
	return nil
}

// VolumeRow holds what etcd has about a volume. Either record may be missing for a moment.
type VolumeRow struct {
	Rec       *schema.VolumeRecord
	Mod       int64
	BlockSize int // 0 without a record
	Limits    schema.VolumeLimits
	Report    *schema.VolumeReport
	Snapshots []schema.Snapshot
	Deleting  []string // IDs of the snapshots that its writer is about to delete
	Hosts     *schema.HostsRecord
	Tasks     map[string]*SnapshotTaskRow    // by ID
	Clones    map[string]*schema.CloneRecord // by ID

	Created    int64 // the revision
	Reconciled *schema.ReconciledRecord
}

// VolumeNameOf returns the name of the volume that a log belongs to, or "".
func (t *Tables) VolumeNameOf(logID, logName string) string {
	if v := t.Volumes[VolumeOfLogName(logName)]; v != nil && v.Rec != nil && v.Rec.LogID == logID {
		return v.Rec.Name
	}
	return ""
}

// VolumeNameOf returns the name of the volume that a log belongs to, or "".
func (v *View) VolumeNameOf(logID, logName string) string {
	v.RLock()
	defer v.RUnlock()
	return v.Tables.VolumeNameOf(logID, logName)
}

// FindVolume returns the ID and the record of a volume, or zero values.
func (v *View) FindVolume(idOrName string) (id string, rec schema.VolumeRecord) {
	v.RLock()
	defer v.RUnlock()
	id, _ = v.Tables.VolumeNames.Get(idOrName)
	id = cmp.Or(id, idOrName)
	if row := v.Tables.Volumes[id]; row != nil && row.Rec != nil {
		return id, *row.Rec
	}
	return "", rec
}

// Limits on volumes.
const (
	MaxCheckpoint = 64
)

// VolumeLogPrefix begins the name of each volume's log.
const VolumeLogPrefix = "v-"

// VolumeOfLogName returns the ID of the volume whose log has this name, or "" if it can't be a
// volume's. Only a volume record that names the log makes it one.
func VolumeOfLogName(name string) string {
	if id, ok := strings.CutPrefix(name, VolumeLogPrefix); ok && refuse.IsUUID(id) {
		return id
	}
	return ""
}

const (
	// KindFlatten is the kind of the job that flattens a clone.
	KindFlatten = "flatten"
	// KindCompact is the kind of the job that compresses or expands a volume's data.
	KindCompact = "compact"
	// CompactName is the writer's name of a job that compacts an idle volume.
	CompactName = "volume compact"
	// FlattenName is the writer's name of a command or an agent that flattens an idle volume.
	FlattenName = "volume flatten"
)

const (
	// GatewayName is the writer's name of a volume's gateway, in all releases. Commands that open a
	// volume have others.
	GatewayName = "volume serve"
)

// VolumeName returns the present name of a volume, or the former one if it was deleted.
func (t *Tables) VolumeName(id, former string) string {
	if v := t.Volumes[id]; v != nil && v.Rec != nil {
		return v.Rec.Name
	}
	return former
}

// NameTaken returns the error for a name that a volume has.
func (v *View) NameTaken(name string) error {
	if _, other := v.FindVolume(name); !other.DeletingSince.IsZero() {
		return fmt.Errorf("volume %s: %w until its deletion has ended", name, refuse.ErrNameTaken)
	}
	return fmt.Errorf("volume %s: %w", name, refuse.ErrNameTaken)
}

// UnclosedGateway returns the host of the last gateway, if that gateway did not close the log.
func UnclosedGateway(l *schema.LogRecord) *string {
	if w := l.Writer; w != nil && w.Name == GatewayName && !w.Recovering && l.ClosedEpoch != l.Epoch {
		return &w.Host
	}
	return l.LostGateway
}
