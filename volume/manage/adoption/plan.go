package adoption

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
)

// Pick is a volume that the operator has named.
type Pick struct {
	// Volume is its name, its ID, or at least the first 8 characters of that.
	Volume string
	// Name is the one that it gets; "" for the one that it had.
	Name string
	// Size counts only if the store does not have it.
	Size int64
}

// Step is the adoption of one volume, with those of its origins that were deleted.
type Step struct {
	*Volume
	// Request has no store and no placement.
	Request openapi.CreateVolumeRequest
	// Doubts say why the volume may lack writes that exist elsewhere.
	Doubts []string
	// Guesses say what the store leaves open, what is assumed, and how to decide otherwise.
	Guesses []string
	// Unadopted has the clones that need the volume or its deleted origins, and that the cluster does not know yet.
	Unadopted []openapi.CloneHold
}

// Plan is what has to be adopted.
type Plan struct {
	Steps []Step
	// Done has the picks that the cluster knows.
	Done []*Volume
	// Left says which other volumes are not adopted, and why. Notes are about clones that were not found.
	Left  []error
	Notes []string
}

const shortID = 8

// find returns the volume that a user has named. Of several with one name, one that is deleted or known does not count.
func (c *Catalog) find(text string) (*Volume, error) {
	var found []*Volume
	for _, v := range c.Volumes() {
		if v.Name == text || len(text) >= shortID && strings.HasPrefix(v.ID, strings.ToLower(text)) {
			found = append(found, v)
		}
	}
	if open := slices.DeleteFunc(slices.Clone(found), func(v *Volume) bool { return !v.isOpen() }); len(open) > 0 {
		found = open
	}
	switch {
	case len(found) > 1 && found[0].isOpen():
		return nil, fmt.Errorf("several volumes are called %s, such as %s and %s: give the ID", text, found[0].ID, found[1].ID)
	case len(found) > 0:
		return found[0], nil
	}
	for id, v := range c.cluster {
		if v != nil && (v.Name == text || len(text) >= shortID && strings.HasPrefix(id, strings.ToLower(text))) {
			return &Volume{ID: id, Name: v.Name, Known: true}, nil
		}
	}
	return nil, fmt.Errorf("the store has no volume %s: `graven store ls` lists its volumes", text)
}

// isOpen reports whether something is left to be adopted of a volume.
func (v *Volume) isOpen() bool { return !v.Deleted && (!v.Known || v.Unfinished) }

// Plan returns the steps for the picks, and with all also for each other volume that has a name. The error is about a pick.
func (c *Catalog) Plan(picks []Pick, all bool) (*Plan, error) {
	p := &planner{Catalog: c, picks: map[*Volume]Pick{}, taken: map[string]string{}, planned: map[*Volume]error{}}
	var wanted []*Volume
	for _, pick := range picks {
		v, err := c.find(pick.Volume)
		if err == nil && v.pruned && v.Deleted { // the user overrules the guess
			v.Deleted, v.pruned = false, false
		}
		switch {
		case err != nil:
			return nil, err
		case v.Deleted:
			return nil, fmt.Errorf("volume %s was deleted: what is left of it is adopted with its clones", v.Title())
		case !v.isOpen():
			p.Done = append(p.Done, v)
		case v.Name == "" && pick.Name == "":
			return nil, fmt.Errorf("the store does not have the name of volume %s: give one, as in %s=NAME", v.ID, pick.Volume)
		}
		p.picks[v], wanted = pick, append(wanted, v)
	}
	for _, v := range wanted {
		if err := p.plan(v); err != nil {
			return nil, err
		}
	}
	for _, v := range c.Volumes() {
		if all && v.isOpen() && v.Name != "" {
			wanted = append(wanted, v)
		}
	}
	for _, v := range c.relatives(wanted) {
		if err := p.plan(v); err != nil {
			p.Left = append(p.Left, err)
		}
	}
	for _, v := range c.Volumes() {
		if _, seen := p.planned[v]; all && v.isOpen() && !seen {
			p.Left = append(p.Left, fmt.Errorf("the store does not have the name of volume %s: give one, as in %.8s=NAME", v.ID, v.ID))
		}
	}
	return &p.Plan, nil
}

// relatives returns some volumes, and all that are connected with them as origins and clones.
func (c *Catalog) relatives(some []*Volume) (all []*Volume) {
	seen := map[*Volume]bool{nil: true}
	for next := slices.Clone(some); len(next) > 0; next = next[1:] {
		v := next[0]
		if seen[v] {
			continue
		}
		if seen[v], all = true, append(all, v); v.Origin != nil {
			next = append(next, c.volumes[v.Origin.VolumeID])
		}
		for _, h := range v.holds {
			next = append(next, c.volumes[h.clone])
		}
	}
	return all
}

type planner struct {
	*Catalog
	Plan
	picks   map[*Volume]Pick
	taken   map[string]string // the IDs of the planned volumes, by name
	planned map[*Volume]error
}

// plan adds the step for a volume after those for its origins, unless it needs none.
func (p *planner) plan(v *Volume) error {
	if err, done := p.planned[v]; done || !v.isOpen() {
		return err
	}
	step, err := p.step(v)
	if err != nil {
		err = fmt.Errorf("volume %s can't be adopted: %w", v.Title(), err)
	} else {
		p.Steps, p.taken[step.Request.Name] = append(p.Steps, *step), v.ID
	}
	p.planned[v] = err
	return err
}

// nameOf returns the name that a volume gets.
func (p *planner) nameOf(v *Volume) string {
	if v.Known && v.Name != "" {
		return v.Name
	}
	return cmp.Or(p.picks[v].Name, v.Name, "volume-"+v.ID[:shortID])
}

func (p *planner) step(v *Volume) (*Step, error) {
	if err := p.Problem(v); err != nil {
		return nil, err
	}
	a := &openapi.Adoption{
		VolumeID: v.ID, Epoch: int64(v.epoch), InitialFormat: int32(cmp.Or(v.version, format.Version2)), Owner: v.about.Owner, Groups: v.about.Groups,
		Keys: v.keys, Compressed: v.compressed,
	}
	s := &Step{Volume: v, Doubts: v.doubts(), Guesses: p.guesses(v), Request: openapi.CreateVolumeRequest{
		Name: p.nameOf(v), SizeBytes: cmp.Or(v.Size, p.picks[v].Size), Adopt: a,
		BlockSizeBytes: cmp.Or(v.about.BlockSize, format.BlockSize), // the only one of releases without descriptions
		Replicas:       v.about.Replicas, AckQuorum: v.about.AckQuorum, LogCapacityBytes: v.about.LogBytes,
	}}
	s.Request.Copies, s.Request.Inherited = v.about.Copies, new(v.about.Spec)
	s.Request.InheritedParties = v.about.KnownParties()
	if v.about.MinCopies > 1 {
		s.Request.MinCopies = v.about.MinCopies
	}
	if v.Unfinished {
		s.Doubts, s.Request.SizeBytes = nil, p.cluster[v.ID].SizeBytes // the operator has decided
	} else if err := p.check(s); err != nil {
		return nil, err
	}
	p.noteClones(v)
	s.Unadopted = p.unadopted(v, "")
	for o := v.Origin; o != nil; {
		origin := p.volumes[o.VolumeID]
		one := openapi.AdoptedOrigin{VolumeID: o.VolumeID, SnapshotID: o.SnapshotID, Volume: p.nameOf(origin), Snapshot: o.Snapshot}
		if origin.Known || !origin.Deleted {
			a.Origins = append(a.Origins, one)
			return s, p.plan(origin)
		}
		one.Checkpoint, one.Copies, one.Owner, one.Groups = origin.Checkpoint, origin.about.Copies, origin.about.Owner, origin.about.Groups
		a.Origins, o = append(a.Origins, one), origin.Origin
		s.Doubts, s.Guesses = append(s.Doubts, origin.doubts()...), append(s.Guesses, p.guesses(origin)...)
		p.noteClones(origin)
		s.Unadopted = append(s.Unadopted, p.unadopted(origin, origin.ID)...)
	}
	return s, nil
}

// check returns an error unless name and size can be used.
func (p *planner) check(s *Step) error {
	r := &s.Request
	switch other := cmp.Or(p.names[r.Name], p.taken[r.Name]); {
	case other != "":
		return fmt.Errorf("volume %s has the name %s: give another one, as in %.8s=NAME", other, r.Name, s.ID)
	case r.SizeBytes == 0:
		return fmt.Errorf("%w: adopt it by itself, and give --size, at least %d bytes", ErrSize, max(s.Least, format.BlockSize))
	case r.SizeBytes < s.Least && s.Size == 0:
		return fmt.Errorf("--size is %d bytes, and the volume has data up to byte %d", r.SizeBytes, s.Least)
	}
	return p.checkNamesakes(s.Volume)
}

// ErrSize means that the operator has to say how large a disk is.
var ErrSize = errors.New("the store does not have its size")

// noteClones notes the clones of a volume that are neither in the store nor in the cluster.
func (p *planner) noteClones(v *Volume) {
	for _, h := range v.holds {
		_, known := p.cluster[h.clone]
		text := fmt.Sprintf("%s@%s is kept for the clone %s, which was not found. If that clone had data, adopt it before you delete any of its relatives.", v.Title(), h.snapshot, h.clone)
		if !known && p.volumes[h.clone] == nil && !slices.Contains(p.Notes, text) {
			p.Notes = append(p.Notes, text)
		}
	}
}

// doubts returns the signs that the store does not have all of a volume.
func (v *Volume) doubts() (all []string) {
	if len(v.Daemons) == 1 {
		all = append(all, fmt.Sprintf("only one copy of %s was found, on %s, and it may be out of date", v.Title(), v.Daemons[0]))
	}
	if v.Missing > 0 && !v.Deleted {
		all = append(all, fmt.Sprintf("objects that %s needs are missing or damaged: %d", v.Title(), v.Missing))
	}
	if v.Beyond > 0 && !v.Deleted {
		all = append(all, fmt.Sprintf("segments of %s follow a missing one, and can't be used: %d", v.Title(), v.Beyond))
	}
	return all
}
