package copies

import (
	"math/rand/v2"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/scatter"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// Service has the transactions on the store disks and the copies on them.
type Service struct {
	*records.Reader
	view     *View
	settings Settings
}

// NewService starts nothing.
func NewService(r *records.Reader, v *View, settings Settings) *Service {
	return &Service{Reader: r, view: v, settings: settings}
}

// View answers from the table, under the lock that all subjects share.
type View struct {
	*view.View
	t *Table
}

// Show replaces the table. The caller holds the lock.
func (v *View) Show(t *Table) { v.t = t }

// Table is the part of the view that knows the store disks and the copies on them. The view's lock guards it.
type Table struct {
	*view.Tables

	Disks      map[string]*DiskRow                // by name; see DiskName
	reports    map[string]storedReport            // the records from which these are made
	disksOf    map[string][]string                // the names of each daemon's disks, in the order of their numbers
	diskOwners map[string]string                  // the name of each disk, by disk ID
	Sets       map[string]*schema.CopySetRecord   // of each part, by setID
	parts      map[string][]schema.PartRecord     // the further parts, by volume ID
	WithDisks  []string                           // the keys of disksOf, sorted
	complaints map[string]bool                    // the disks whose reports name unreachable disks
	Scatter    scatter.Graph                      // by disk ID
	OnDisk     map[string]map[string]bool         // the IDs of the sets that have a copy on a disk, by disk ID
	unneeded   map[string]map[string]unneededCopy // by daemon ID and copy ID
	auditRound int64                              // the highest round that any record has had
	arrivals   map[string]uint64                  // by disk ID: how often a set was added to OnDisk
	// like OnDisk, for the copies that the disk has not yet reported as complete
	rebuilding   map[string]map[string]bool
	CopyMoves    map[string]*schema.TaskRecord // the running moves, by copy ID
	departures   map[string][]departure        // by set ID
	diskIndex    *placement.Index              // the disks, with the room that rebuilds and moves may take
	NotFullIndex *placement.Index              // the same, with the space up to the nearly-full threshold
	neighbors    Neighbors
	FullPercent  int           // see Options
	Random       func() uint64 // the seeds of placements
}

// NewTable returns an empty table.
func NewTable(shared *view.Tables, n Neighbors) *Table {
	return &Table{
		Tables: shared, neighbors: n,
		complaints:   make(map[string]bool),
		Random:       rand.Uint64,
		departures:   make(map[string][]departure),
		parts:        make(map[string][]schema.PartRecord),
		Scatter:      scatter.Graph{},
		disksOf:      make(map[string][]string),
		Disks:        make(map[string]*DiskRow),
		diskOwners:   make(map[string]string),
		Sets:         make(map[string]*schema.CopySetRecord),
		OnDisk:       make(map[string]map[string]bool),
		unneeded:     make(map[string]map[string]unneededCopy),
		diskIndex:    placement.NewIndex(),
		rebuilding:   make(map[string]map[string]bool),
		NotFullIndex: placement.NewIndex(),
		CopyMoves:    make(map[string]*schema.TaskRecord),
		reports:      make(map[string]storedReport),
		arrivals:     make(map[string]uint64),
	}
}
