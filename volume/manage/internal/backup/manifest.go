package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/klauspost/compress/zstd"

	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

const (
	manifestVersion = 1
	// regionSize is the part of a disk that one piece covers, in bytes.
	regionSize = 32 << 20
	blockSize  = image.BlockSize
	// maxPiece and maxManifest limit what is read, in bytes.
	maxPiece, maxManifest = regionSize + 1<<20, 1 << 30
	// headerBytes of a stored manifest include the first chunk of age, and so the header.
	headerBytes = 66 << 10
)

var errNewer = errors.New("a newer release of Graven has written to the target: upgrade this host")

// header is the first line of a manifest. Lists read no more.
type header struct {
	Version    int                     `json:"version"`
	Object     string                  `json:"object"`
	Volume     description.Description `json:"volume"`
	Snapshot   string                  `json:"snapshot"`
	SnapshotID uuid.UUID               `json:"snapshot_id"`
	Size       int64                   `json:"size_bytes"`
	Data       int64                   `json:"data_bytes"`
	Added      int64                   `json:"added_bytes"`
	// Parent and Followed are identities of snapshots.
	Parent   string `json:"parent,omitempty"`
	Followed string `json:"followed,omitempty"`
	Final    bool   `json:"final,omitempty"`
	// SnapshotAt is when a policy's snapshot was really taken, if that is later than the time in its name.
	SnapshotAt time.Time `json:"snapshot_at,omitzero"`
	// FirstBackupAt is when the series' first backup was written, which may have expired since.
	FirstBackupAt time.Time `json:"first_backup_at,omitzero"`
	// PromotedAt is zero if neither a snapshot nor the previous backup tells of a promotion.
	PromotedAt time.Time `json:"promoted_at,omitzero"`
	// PromotedIn is the volume's group at that time, or nil.
	PromotedIn *string `json:"promoted_in,omitempty"`
	// HandedOver says that the volume had followed a final backup before that promotion.
	HandedOver bool `json:"handed_over,omitempty"`
	// TookOver says that the volume has taken the place of the writer of Followed, by a switch or a failover.
	TookOver bool `json:"took_over,omitempty"`
	// ForkNumber is the number in this target up to which the backups of Source are in the past of this one, or 0.
	ForkNumber int64 `json:"fork_number,omitempty"`
	// Moment is the same in the backups of a guest's disks that fit together; "" before 0.13.0.
	Moment string `json:"moment,omitempty"`
	// Discarded says of a final backup that the user has given its writes up, and not handed them over.
	Discarded bool `json:"discarded,omitempty"`
	// MasterKey is the name of the master key of an encrypted volume. The backup does not depend on that key.
	MasterKey string `json:"master_key,omitempty"`
	// Together is the volume's group for snapshots, which a standby inherits.
	Together string `json:"together,omitempty"`
	// Source is what the volume has followed last, if it has been a standby.
	Source *openapi.StandbySource `json:"source,omitempty"`
	// Policies are the volume's, which a new cluster lacks.
	Policies []openapi.Policy `json:"policies,omitempty"`
	// Members are the series of the group's other volumes; nil before 0.12.0. Partners are those that have a
	// part in the moment.
	Members  *[]string `json:"members,omitempty"`
	Partners []string  `json:"partners,omitempty"`
	// BackedUp are the members that have a backup in this target, at whatever moments, and are not exempt. It is nil
	// if Members is.
	BackedUp *[]string `json:"backed_up,omitempty"`
	// Cluster has written the backup. Before 0.12.0, only the volumes of a group have recorded it.
	Cluster string `json:"cluster_id,omitempty"`
	// Origin is the identity of the snapshot from which the volume was restored or imported.
	Origin string `json:"origin,omitempty"`
	// Salvaged is the name of that snapshot if the restore has skipped damage. No backup has its identity then.
	Salvaged string `json:"salvaged,omitempty"`
}

// members returns the group's other volumes, or nil if the backup does not tell. A backup of 0.11.0 has only the
// partners, and only if a policy was at work.
func (h *header) members() *[]string {
	if h.Members == nil && h.Cluster != "" && (len(h.Partners) > 0 || schedule.IsAutomatic(h.Snapshot)) {
		return new(append([]string{}, h.Partners...))
	}
	return h.Members
}

// contents is the second line of a manifest.
type contents struct {
	Runs []string `json:"runs"`
	// Regions ascend. A region that is left out reads as zeroes.
	Regions []region `json:"regions"`
}

type region struct {
	Number int32 `json:"region"`
	// Data counts the bytes that are no holes, and Weight those of the increments.
	Data   int64 `json:"data"`
	Weight int64 `json:"weight,omitempty"`
	// Pieces are indexes of Runs. The first piece has the whole region.
	Pieces []int32 `json:"pieces"`
}

type manifest struct {
	*run
	header
	contents
}

// bounds returns where a region begins and ends on the manifest's disk.
func (m *manifest) bounds(region int32) (from, to int64) {
	from = int64(region) * regionSize
	return from, min(m.Size, from+regionSize)
}

func (m *manifest) regionCount() int32 { return int32((m.Size + regionSize - 1) / regionSize) }

// region returns a region, and the names of the runs that have its pieces.
func (m *manifest) region(number int32) (_ region, runs []string) {
	i, found := slices.BinarySearchFunc(m.Regions, number, func(r region, n int32) int { return int(r.Number - n) })
	if !found {
		return region{Number: number}, nil
	}
	for _, index := range m.Regions[i].Pieces {
		runs = append(runs, m.Runs[index])
	}
	return m.Regions[i], runs
}

// pieces yields the run and the region of each piece that the backup needs.
func (m *manifest) pieces(yield func(string, int32) bool) {
	for _, r := range m.Regions {
		for _, index := range r.Pieces {
			if !yield(m.Runs[index], r.Number) {
				return
			}
		}
	}
}

func (m *manifest) encode(w *zstd.Encoder) error {
	e := json.NewEncoder(w)
	return cmp.Or(e.Encode(m.header), w.Flush(), e.Encode(m.contents))
}

func (m *manifest) decodeHeader(d *json.Decoder) error {
	switch err := d.Decode(&m.header); {
	case m.Version > manifestVersion:
		return errNewer
	case err != nil:
		return err
	case m.Object != m.object():
		return fmt.Errorf("it is the manifest %q", m.Object)
	case m.Size <= 0 || m.Size > format.MaxSize || m.Size%blockSize != 0 || !format.IsSnapshotName(m.Snapshot):
		return fmt.Errorf("it is of a snapshot %q with %d bytes", m.Snapshot, m.Size)
	}
	return nil
}

func (m *manifest) decode(in io.Reader) error {
	d := json.NewDecoder(io.LimitReader(in, maxManifest))
	if err := cmp.Or(m.decodeHeader(d), d.Decode(&m.contents)); err != nil {
		return err
	}
	for _, name := range m.Runs {
		if r, suffix := parseRun(m.series, name); r == nil || suffix != "" {
			return fmt.Errorf("it names a run %q", name)
		}
	}
	last := int32(-1)
	for _, r := range m.Regions {
		if r.Number <= last || r.Number >= m.regionCount() || len(r.Pieces) == 0 || len(r.Pieces) > maxPieces ||
			slices.Min(r.Pieces) < 0 || int(slices.Max(r.Pieces)) >= len(m.Runs) {
			return fmt.Errorf("its entry for region %d is invalid", r.Number)
		}
		last = r.Number
	}
	return nil
}

func (t *Target) manifest(ctx context.Context, r *run) (*manifest, error) {
	m := &manifest{run: r}
	sealed, err := t.get(ctx, r.object(), maxManifest)
	if err == nil {
		err = t.unseal(r.object(), sealed, m.decode)
	}
	if err != nil {
		return nil, err
	}
	return m, nil
}

// header returns zero with an error.
func (t *Target) header(ctx context.Context, r *run) (header, error) {
	known, _ := t.cache.headers.Load(r.object())
	if h, ok := known.(*header); ok {
		return *h, nil
	}
	m, sealed := &manifest{run: r}, make([]byte, min(r.size, headerBytes))
	err := t.repeat(ctx, func() error { return t.store.Get(ctx, r.object(), 0, sealed) })
	if err == nil {
		err = t.unseal(r.object(), sealed, func(in io.Reader) error { return m.decodeHeader(json.NewDecoder(in)) })
	}
	if err != nil {
		return header{}, err
	}
	t.cache.headers.Store(r.object(), &m.header)
	return m.header, nil
}

// unlessDamage drops an error that says that an object is damaged or missing.
func unlessDamage(err error) error {
	if errors.Is(err, ErrDamaged) {
		return nil
	}
	return err
}
