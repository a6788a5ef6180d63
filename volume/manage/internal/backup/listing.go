package backup

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/schedule"
)

// The parts of objects' names.
const (
	runsFolder, piecesFolder             = "runs/", "pieces/"
	doneSuffix, holdSuffix, damageSuffix = ".done", ".hold-", ".damaged-"
	timeLayout                           = "20060102T150405Z"
	// droppedSuffix marks an unfinished run that was deleted. It is no doneSuffix, because the manifest can come back
	// from a bucket's versions.
	droppedSuffix = ".dropped"
	// theManifest takes the place of a region's number in the marker of a damaged manifest.
	theManifest = "manifest"
	// An end of a writer's backups has one of these suffixes.
	endSuffix, discardSuffix = ".end", ".discard"
	// Earlier releases mark a run with these, and 0.12.0 reads them.
	takenSuffix, discardedSuffix = ".taken", ".discarded"
)

// runPattern matches a run's name, and the suffix of a marker.
var runPattern = regexp.MustCompile(
	`^((\d{10})_([0-9a-f-]{36})_([0-9a-f]{16})_(\d{8}T\d{6}Z)_([a-z0-9._-]*)_([0-9a-f]{16}))(\.[a-z0-9-]+)?$`)

// endPattern matches the name of an end, and its suffix.
var endPattern = regexp.MustCompile(`^((\d{10})_([0-9a-f-]{36}))(\.end|\.discard)$`)

// run is what a listing says about one attempt to make a backup. Names sort as numbers do. An end is listed as a run
// that has only a number, a writer and a marker.
type run struct {
	series, name string
	number       int64
	volumeID     string // of its writer
	identity     string // of its snapshot
	time         time.Time
	policy, id   string

	exists  bool // its manifest does, with a size
	size    int64
	markers []string // their suffixes

	// ended says that an end covers the run, and discardNumber is the number of the first such end by a discard.
	ended         bool
	discardNumber int64
}

func newRun(series string, number int64, volumeID string, of Snapshot) *run {
	var random [8]byte
	_, _ = cryptorand.Read(random[:]) // it never fails
	policy, _ := schedule.ParseSnapshot(of.Name)
	if !schedule.IsName(policy) {
		policy = ""
	}
	r, _ := parseRun(series, fmt.Sprintf("%010d_%s_%s_%s_%s_%x",
		number, volumeID, of.identity(), of.takenAt().Format(timeLayout), policy, random))
	return r
}

// parseRun returns nil for a name that is neither a manifest's nor a marker's.
func parseRun(series, name string) (_ *run, suffix string) {
	m := runPattern.FindStringSubmatch(name)
	if m == nil {
		return nil, ""
	}
	r := &run{series: series, name: m[1], volumeID: m[3], identity: m[4], policy: m[6], id: m[7]}
	r.number, _ = strconv.ParseInt(m[2], 10, 64) // it has ten digits
	r.time, _ = time.Parse(timeLayout, m[5])     // zero for a day that does not exist
	return r, m[8]
}

// object returns the name of the run's manifest.
func (r *run) object() string { return runsFolder + r.series + "/" + r.name }

func (r *run) isDone() bool { return slices.Contains(r.markers, doneSuffix) }

// hasEnded reports whether the run sends no more pieces that anybody needs.
func (r *run) hasEnded() bool { return r.isDone() || slices.Contains(r.markers, droppedSuffix) }

func (r *run) isBackup() bool { return r.exists && r.isDone() }

// holds returns the rests of the names of the run's holds.
func (r *run) holds() (rests []string) {
	for _, suffix := range r.markers {
		if rest, ok := strings.CutPrefix(suffix, holdSuffix); ok {
			rests = append(rests, rest)
		}
	}
	return rests
}

// listing has the runs of a series that have a manifest or a marker, the oldest first.
type listing []*run

// listAll returns the runs with a prefix, by their series.
func (t *Target) listAll(ctx context.Context, prefix string) (map[string]listing, error) {
	runs := map[string]*run{}
	visit := func(object string, size int64) {
		series, name, _ := strings.Cut(strings.TrimPrefix(object, runsFolder), "/")
		r, suffix := parseRun(series, name)
		if m := endPattern.FindStringSubmatch(name); m != nil {
			r, suffix = &run{series: series, name: m[1], volumeID: m[3]}, m[4]
			r.number, _ = strconv.ParseInt(m[2], 10, 64) // it has ten digits
		}
		if r == nil || uuid.Validate(series) != nil {
			return
		}
		r = cmp.Or(runs[r.object()], r)
		if runs[r.object()] = r; suffix == "" {
			r.exists, r.size = true, size
		} else {
			r.markers = append(r.markers, suffix)
		}
	}
	err := t.repeat(ctx, func() error {
		clear(runs)
		return t.store.List(ctx, prefix, func(object string, size int64) error {
			visit(object, size)
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	all := map[string]listing{}
	for _, object := range slices.Sorted(maps.Keys(runs)) {
		r := runs[object]
		all[r.series] = append(all[r.series], r)
	}
	for _, runs := range all {
		runs.applyEnds()
	}
	return all, nil
}

func (t *Target) list(ctx context.Context, series string) (listing, error) {
	all, err := t.listAll(ctx, runsFolder+series+"/")
	return all[series], err
}

func (l listing) where(wanted func(*run) bool) listing {
	return slices.DeleteFunc(slices.Clone(l), func(r *run) bool { return !wanted(r) })
}

func (l listing) manifests() listing { return l.where(func(r *run) bool { return r.exists }) }

func (l listing) backups() listing { return l.where((*run).isBackup) }

// newest returns nil for an empty listing.
func (l listing) newest() *run {
	if len(l) == 0 {
		return nil
	}
	return l[len(l)-1]
}

// has reports whether a run's manifest is listed.
func (l listing) has(name string) bool {
	i, found := slices.BinarySearchFunc(l, name, func(r *run, name string) int { return cmp.Compare(r.name, name) })
	return found && l[i].exists
}

// pieceSet has the sorted numbers of regions, by the names of runs. A series can have millions of pieces.
type pieceSet map[string][]int32

func (s pieceSet) has(run string, region int32) bool {
	_, found := slices.BinarySearch(s[run], region)
	return found
}

// add is quick for ascending numbers.
func (s pieceSet) add(run string, region int32) {
	if i, found := slices.BinarySearch(s[run], region); !found {
		s[run] = slices.Insert(s[run], i, region)
	}
}

func pieceName(series, run string, region int32) string {
	return fmt.Sprintf("%s%s/%s/%06d", piecesFolder, series, run, region)
}

// listPieces returns the pieces of a run, or of all runs for "".
func (t *Target) listPieces(ctx context.Context, series, run string) (pieceSet, error) {
	found := pieceSet{}
	err := t.eachPiece(ctx, series, run, func(p piece, _ int64, _ string) { found.add(p.run, p.region) })
	if err != nil {
		return nil, err
	}
	return found, nil
}

// classLister is a store with storage classes.
type classLister interface {
	ListClasses(ctx context.Context, prefix string, visit func(name string, size int64, class string) error) error
}

// eachPiece visits such pieces with their sizes and storage classes; after an outage, some of them twice.
func (t *Target) eachPiece(ctx context.Context, series, run string, visit func(piece, int64, string)) error {
	prefix := path.Join(piecesFolder, series, run) + "/"
	parse := func(name string, size int64, class string) {
		if region, err := strconv.ParseInt(path.Base(name), 10, 32); err == nil {
			visit(piece{series, path.Base(path.Dir(name)), int32(region)}, size, class)
		}
	}
	return t.repeat(ctx, func() error {
		if bucket, ok := t.store.(classLister); ok {
			return bucket.ListClasses(ctx, prefix, func(name string, size int64, class string) error {
				parse(name, size, class)
				return nil
			})
		}
		return t.store.List(ctx, prefix, func(name string, size int64) error {
			parse(name, size, "")
			return nil
		})
	})
}
