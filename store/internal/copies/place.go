package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/redundancy"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/placement"
)

// NoDiskError says why copies of a volume can't be placed. It wraps a placement.NoPlacementError.
type NoDiskError struct {
	Disks  []string // the daemons that offer a disk
	CutOff []string // the daemons whose disks are unreachable
	Wanted int      // the volume's number of copies; two if zero
	Err    *placement.NoPlacementError

	rules    redundancy.Rules
	tooLarge int64 // the size of the copy, if only its size keeps it off a disk
	maxFill  int
}

func (e *NoDiskError) Error() string {
	wanted := "a volume on the cluster's own disks has two copies on different hosts"
	if e.Wanted > schema.DefaultCopies {
		wanted = fmt.Sprintf("the volume needs %d copies on different hosts", e.Wanted)
	}
	if domain := e.rules.FailureDomain; domain == placement.Rack || domain == placement.Zone {
		wanted = fmt.Sprintf("the volume needs %d copies in different %ss", e.rules.Wanted, domain)
	}
	switch {
	case e.tooLarge > 0 && e.maxFill == 100:
		return fmt.Sprintf("a copy takes %d MiB, and no suitable disk has that beyond its reserve: add a disk, or free space", (e.tooLarge-1)>>20+1)
	case e.tooLarge > 0:
		return fmt.Sprintf("a copy takes %d MiB, and would fill each suitable disk beyond the limit of %d%%, which keeps room for guests: "+
			"add a disk, or allow more with `graven operator limits --max-fill`", (e.tooLarge-1)>>20+1, e.maxFill)
	case len(e.Disks) == 0:
		return wanted + ", and no agent offers a disk: start agents with --store-dir"
	case e.Err.Rule == placement.RuleDaemons && len(e.Disks) > 1:
		return fmt.Sprintf("%s, and only the agents %s offer a disk: start one on another host with --store-dir",
			wanted, refuse.ListNames(e.Disks))
	case e.Err.Rule == placement.RuleDaemons:
		return fmt.Sprintf("%s, and only the agent %s offers a disk: start one on another host with --store-dir", wanted, e.Disks[0])
	case e.Err.Rule == placement.RuleFailureDomain:
		suitable := "room"
		if len(e.rules.Labels) > 0 {
			suitable += " and the volume's labels"
		}
		return fmt.Sprintf("%s, and all disks with %s are in the failure domains that have one (agents %s): start an agent %s with --store-dir",
			wanted, suitable, refuse.ListNames(e.Disks), e.elsewhere())
	}
	var why []string
	for _, rule := range slices.Sorted(maps.Keys(e.Err.Removed)) {
		name := string(rule)
		if rule == ruleZeroWeight {
			name = "a store weight of 0"
		}
		why = append(why, fmt.Sprintf("%s excludes %d", name, e.Err.Removed[rule]))
	}
	if space := e.Err.Space(); space != "" {
		why[len(why)-1] += " (" + space + ")"
	}
	text := fmt.Sprintf("%s, and too few of the agents with a disk (%s) can take one: %s; see `graven daemon ls`",
		wanted, refuse.ListNames(e.Disks), strings.Join(why, ", "))
	if len(e.Err.DownHosts) > 0 {
		text += "; hosts whose disks are down: " + strings.Join(e.Err.DownHosts, ", ")
	}
	if len(e.CutOff) > 0 {
		text += fmt.Sprintf("; others can't connect to the disk of %s, see `graven daemon show %s`",
			refuse.ListNames(e.CutOff), e.CutOff[0])
	}
	return text
}

// elsewhere says where a further agent would help.
func (e *NoDiskError) elsewhere() string {
	if domain := e.rules.FailureDomain; domain == placement.Rack || domain == placement.Zone {
		return "in another " + string(domain)
	}
	return "on another host"
}

// Unwrap makes the placement's details available.
func (e *NoDiskError) Unwrap() error { return e.Err }

// PlacementHints influence the choice of disks.
type PlacementHints struct {
	Prefer  []string // daemons with a replica of the log, to which the gateway need not send the data again
	Exclude []string // disks that get no copy now
	// replacing is the disk of a copy that is about to move, although nothing marks it as draining yet.
	replacing string
	// MayBeDown lets disks that are down complete the placement, if the set's MinCopies fit on others.
	MayBeDown bool
}

// PlaceCopies adds n incomplete copies to a set, on disks in failure domains that the set does not
// use yet. The error is a NoDiskError if too few disks are eligible. guard is for the transaction
// that records the set.
func (v *View) PlaceCopies(
	set *schema.CopySetRecord, n int, w PlacementHints,
) (added []schema.CopyRecord, guard PlaceGuard, err error) {
	v.RLock()
	defer v.RUnlock()
	daemons := w.Exclude // callers name daemons
	w.Exclude = nil
	for _, id := range daemons {
		w.Exclude = append(w.Exclude, v.t.disksOf[id]...)
	}
	ids, err := v.t.place(set, n, w)
	if err == nil {
		ids = v.t.narrow(set, ids, w)
	} else if ids = v.t.placeDegraded(set, n, w); ids == nil {
		return nil, guard, err
	}
	added = v.t.NewCopies(set.PartID, ids)
	for i, id := range ids {
		for _, c := range set.Copies {
			if DaemonOfDisk(v.t.diskOwners[c.DiskID]) == added[i].DaemonID {
				added[i].Replaces = c.CopyID
			}
		}
		if v.t.largest(set) > v.t.Disks[id].Rec.FreeBytes/smallCopies {
			guard.seen = v.At
		}
	}
	set.Copies = append(set.Copies, added...)
	return added, guard, nil
}

// placeDegraded returns disks for n copies of which some are down, or nil. The volume's first gateway leaves those
// copies incomplete, so they are rebuilt or replaced like any copy whose host has failed.
func (t *Table) placeDegraded(set *schema.CopySetRecord, n int, w PlacementHints) []string {
	if !w.MayBeDown {
		return nil
	}
	up, down, err := t.diskIndex.PlaceDegraded(t.placementRequest(set, n, w), set.MinCopies, t.Random())
	if err != nil {
		return nil
	}
	return slices.Concat(up, down)
}

// smallCopies defines a small copy: that many copies of its size fit into the disk's free space.
// Placements of small copies are not serialized.
const smallCopies = 64

// PlaceGuard prevents two large copies from being placed in the same free space: a placement fails
// if the view has not seen every earlier placement.
type PlaceGuard struct {
	seen int64 // the view's revision; 0 if there is nothing to guard
}

// Add guards the transaction that records the placement.
func (g PlaceGuard) Add(tx *txn.Txn) {
	if g.seen != 0 {
		tx.If(clientv3.Compare(clientv3.ModRevision(schema.KeyPlaced), "<", g.seen+1))
		tx.Put(schema.KeyPlaced, schema.NewHeader())
	}
}

// place returns disks that can take n more copies, if possible without becoming nearly
// full. The error is a NoDiskError if there are too few.
func (t *Table) place(set *schema.CopySetRecord, n int, w PlacementHints) ([]string, error) {
	widest := t.diskIndex
	if volumeID := t.optionalMove(set); volumeID != "" {
		widest, w.Exclude = t.NotFullIndex, t.optionalHints(volumeID, set, w.Exclude).Exclude
	}
	r := t.placementRequest(set, n, w)
	for _, c := range set.Copies {
		if o := t.CopyMoves[c.CopyID]; o != nil && n == 1 && (widest.Check(r, o.To) == nil ||
			widest.Check(displacing(r, o.DaemonID, o.To), o.To) == nil) {
			return []string{o.To}, nil
		}
	}
	ids, err := t.search(t.NotFullIndex, set, r, w)
	if err != nil && widest != t.NotFullIndex {
		ids, err = t.search(widest, set, r, w)
	}
	e, refused := errors.AsType[*placement.NoPlacementError](err)
	if !refused {
		return ids, err
	}
	noDisk := &NoDiskError{
		Disks: slices.Clone(t.WithDisks), CutOff: t.unreachableDisks(), Wanted: set.Wanted(), Err: e,
		rules: rulesOf(set),
	}
	if bytes := r.ReplicaBytes; bytes > 0 && e.Removed[placement.RuleSpace] > 0 {
		r.ReplicaBytes = 0
		_, err := t.search(t.diskIndex, set, r, w)
		if other, refused := errors.AsType[*placement.NoPlacementError](err); refused { // more room would not help
			noDisk.Err = other
		} else {
			noDisk.tooLarge, noDisk.maxFill = bytes, t.maxFillPercent()
		}
	}
	return nil, noDisk
}

// placementRequest returns the placement request for n more copies. Each needs as much space as the
// largest existing copy.
func (t *Table) placementRequest(set *schema.CopySetRecord, n int, w PlacementHints) placement.Request {
	w.Exclude = slices.Concat(w.Exclude, t.unreachableDisks())
	return t.RequestExcluding(set, n, w)
}

// RequestExcluding is placementRequest for a caller that has excluded the unreachable disks.
func (t *Table) RequestExcluding(set *schema.CopySetRecord, n int, w PlacementHints) placement.Request {
	r := placement.Request{
		Replicas: n, ReplicaBytes: t.largest(set), FailureDomain: placement.FailureDomain(set.FailureDomain), Labels: set.Labels,
		Exclude: w.Exclude,
	}
	for _, id := range w.Prefer[:min(len(w.Prefer), placement.MaxReplicas)] {
		if all := t.disksOf[id]; len(all) > 0 { // an empty copy does not change the fill, so the emptiest disk would get all
			r.Prefer = append(r.Prefer, all[t.Random()%uint64(len(all))])
		}
	}
	for i := range set.Copies {
		if state, on := t.copyState(&set.Copies[i]); state != CopyLost {
			r.Beside = append(r.Beside, on)
		}
	}
	return r
}

// HasDisks says whether volumes can be created on the cluster's own disks, which survive a restart
// of their hosts.
func (v *View) HasDisks() bool {
	v.RLock()
	defer v.RUnlock()
	r := placement.Request{Replicas: schema.DefaultCopies, Media: mediaDurable}
	_, _, err := v.t.diskIndex.PlaceDegraded(r, 1, 0)
	return err == nil
}

// Remaining adds the comparisons that no daemon of these copies is deleted concurrently, and returns
// the copies whose daemons exist.
func (s *Service) Remaining(
	ctx context.Context, tx *txn.Txn, copies []schema.CopyRecord,
) (exist []schema.CopyRecord, err error) {
	keys := make([]string, len(copies))
	for i, c := range copies {
		keys[i] = schema.PrefixDaemons + c.DaemonID
	}
	es, _, err := s.DB.Read(ctx, keys...)
	if err != nil {
		return nil, err
	}
	for i, e := range es {
		if tx.If(e.NotRecreated()); e.Exists() {
			exist = append(exist, copies[i])
		}
	}
	return exist, nil
}

// FirstCopies gives a new volume copies of its own.
func (s *Service) FirstCopies(
	ctx context.Context, tx *txn.Txn, volumeID string, origin *schema.VolumeOrigin, set schema.CopySetRecord,
	w PlacementHints, generation uint64,
) error {
	usual := schema.CopySetRecord{MinCopies: 1, WantedCopies: s.DefaultCopies()}
	if origin != nil {
		usual = s.view.CopySetOf(origin.VolumeID)
	}
	set.MinCopies, set.WantedCopies = cmp.Or(set.MinCopies, usual.MinCopies), cmp.Or(set.WantedCopies, usual.WantedCopies)
	set = set.InGeneration(generation)
	if err := s.view.checkOrigins(origin, &set); err != nil {
		return err
	}
	added, _, err := s.view.PlaceCopies(&set, set.Wanted(), w) // they are empty
	if err != nil {
		return err
	}
	exist, err := s.Remaining(ctx, tx, added)
	if err == nil && len(exist) < len(added) {
		err = fmt.Errorf("a daemon was deleted meanwhile: %w", refuse.ErrConflict) // the caller tries again
	}
	set.Number = 1
	tx.Put(schema.PrefixCopies+volumeID, set)
	return err
}

// CopySetOf returns the set of a volume's first part, or the zero value.
func (v *View) CopySetOf(volumeID string) schema.CopySetRecord {
	v.RLock()
	defer v.RUnlock()
	if set := v.t.Sets[volumeID]; set != nil {
		return *set
	}
	return schema.CopySetRecord{}
}
