package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage/internal/image"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

const (
	cellSize  = 128 << 10
	perRegion = regionSize / cellSize
)

// disk has one byte throughout each cell. It lacks the cells that are holes.
type disk struct {
	size  uint64
	cells map[uint64]byte
}

func newDisk(size uint64) *disk { return &disk{size, map[uint64]byte{}} }

func (d *disk) clone() *disk { return &disk{d.size, maps.Clone(d.cells)} }

func (d *disk) equals(o *disk) bool { return d.size == o.size && maps.Equal(d.cells, o.cells) }

func (d *disk) resize(size uint64) {
	d.size = size
	maps.DeleteFunc(d.cells, func(cell uint64, _ byte) bool { return cell*cellSize >= size })
}

// apply reads an export to its end, and returns the snapshot that an import would take.
func (d *disk) apply(r *rbddiff.Reader) (Snapshot, error) {
	if d.resize(r.Header().Size); r.Header().From == "" {
		clear(d.cells)
	}
	for data := make([]byte, cellSize); ; {
		p, err := r.Next()
		if errors.Is(err, io.EOF) {
			return Snapshot{ID: imported.CopyOf(r.Check().To), Name: r.Header().To}, nil
		}
		for cell := p.Off / cellSize; err == nil && cell < (p.Off+p.Len)/cellSize; cell++ {
			if delete(d.cells, cell); !p.Zero {
				_, err = io.ReadFull(r, data)
				d.cells[cell] = data[0] & data[cellSize-1]
			}
		}
		if err != nil {
			return Snapshot{}, err
		}
	}
}

// diskReader implements image.Snapshot.
type diskReader struct{ now, older *disk }

func (r diskReader) Size() uint64 { return r.now.size }

func (r diskReader) Read(_ context.Context, p []byte, off uint64) error {
	for ; len(p) > 0; p, off = p[cellSize:], off+cellSize {
		copy(p, bytes.Repeat([]byte{r.now.cells[off/cellSize]}, cellSize))
	}
	return nil
}

func (r diskReader) Allocation(_ context.Context, off, n uint64, f func(uint64, bool) bool) error {
	for cell := off / cellSize; cell < (off+n)/cellSize && f(cellSize, r.now.cells[cell] == 0); {
		cell++
	}
	return nil
}

func (r diskReader) Changes(_ context.Context, _ string, off, n uint64, f func(uint64, bool) bool) error {
	for cell := off / cellSize; cell < (off+n)/cellSize && f(cellSize, r.now.cells[cell] != r.older.cells[cell]); {
		cell++
	}
	return nil
}

// fakeVolume implements Volume, with the record that a control plane would have.
type fakeVolume struct {
	*world
	id, name, owner  string
	disk, marked     *disk // marked is the disk before an unfinished import
	snapshots        history
	record           openapi.Protection
	newest, damage   string
	unfreed          string // why retention has stopped
	claim            error
	fullImports      int
	policy           *schedule.Schedule
	paused           bool
	isDisputed       bool
	groups, partners []string
}

func (v *fakeVolume) Retention(context.Context, string) (rule *Retention, _ error) {
	if !v.paused {
		rule = &Retention{v.policy, v.partners}
	}
	return rule, nil
}

func (v *fakeVolume) Snapshots(context.Context) ([]Snapshot, error) {
	return slices.Clone(v.snapshots), nil
}

func (v *fakeVolume) Confirm(context.Context) error { return v.claim }

func (v *fakeVolume) Open(_ context.Context, s Snapshot, base string) (*image.Reader, error) {
	r := diskReader{v.truth[s.identity()], v.truth[v.snapshots.named(base).identity()]}
	return &image.Reader{Snapshot: r, Close: func() {}}, nil
}

func update[T any](to, from *T) { *to = *cmp.Or(from, to) }

func (v *fakeVolume) Report(_ context.Context, r openapi.ReportProtectionRequest) error {
	update(&v.record.Standby, r.Standby)
	update(&v.record.Discard, r.Discard)
	update(&v.record.Series, r.Series)
	update(&v.record.Followed, r.Followed)
	update(&v.record.Split, r.Split)
	update(&v.newest, r.Snapshot)
	update(&v.damage, r.Damage)
	if r.Standby != nil || r.Discard != nil || r.Followed != nil {
		v.record.Target = cmp.Or(r.Target, v.record.Target)
	}
	v.record.Source = cmp.Or(r.Source, v.record.Source)
	v.record.Primary = cmp.Or(r.Primary, v.record.Primary)
	if r.RetentionError != nil || r.Damage != nil {
		update(&v.unfreed, r.RetentionError)
		v.record.Backups = []openapi.NewestBackup{{Target: r.Target, Damage: v.damage, RetentionError: v.unfreed}}
	}
	return nil
}

func (v *fakeVolume) Take(_ context.Context, name string) (Snapshot, error) {
	s := Snapshot{uuid.New(), name, v.clock}
	v.snapshots, v.truth[s.identity()] = append(v.snapshots, s), v.disk.clone()
	return s, nil
}

func (v *fakeVolume) Undo(context.Context, Snapshot) error {
	v.disk, v.marked = cmp.Or(v.marked, v.disk), nil
	return nil
}

func (v *fakeVolume) Equal(_ context.Context, some []Snapshot) ([]Snapshot, error) {
	return slices.DeleteFunc(some, func(s Snapshot) bool { return !v.truth[s.identity()].equals(v.disk) }), nil
}

func (v *fakeVolume) RollBack(_ context.Context, to Snapshot) error {
	v.disk = v.truth[to.identity()].clone()
	return nil
}

func (v *fakeVolume) Import(_ context.Context, export io.Reader) error {
	r, err := rbddiff.NewReader(export)
	if err != nil {
		return err
	}
	if v.marked = v.disk.clone(); r.Header().From == "" {
		v.fullImports++
	}
	s, err := v.disk.apply(r)
	if err != nil {
		return err
	}
	v.want(v.disk.equals(v.truth[s.identity()]), "the imported disk differs from snapshot %s", s.Name)
	v.want(v.snapshots.named(s.Name).Name == "", "the volume has a snapshot %s already", s.Name)
	s.Time = v.clock
	v.snapshots, v.marked = append(v.snapshots, s), nil
	return nil
}
