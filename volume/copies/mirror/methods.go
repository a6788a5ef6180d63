package mirror

import (
	"context"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/direct"
	"github.com/gravenio/graven/volume/objects/gather"
)

// Begin lets the volume's gateway use the copies, when it has read its log. named are the copies that the newest head names, and isNew says that there has
// never been one. From then on, renamed is called when the next head has to name others (see ToName), and sweep when a copy may have objects that nothing
// needs: it has become complete, has missed a deletion or a list, or its daemon has restarted. Both must return at once.
func (s *Store) Begin(ctx context.Context, named []format.ID, isNew bool, renamed, sweep func()) error {
	s.heads.begin(named, renamed, sweep)
	if err := s.recovery.awaitComplete(ctx, isNew); err != nil {
		return err
	}
	s.reconciler.start()
	return nil
}

// ToName returns the copies that the next head has to name. All objects to which it leads must have been stored before.
func (s *Store) ToName() []format.ID {
	return s.heads.toName()
}

// Named says that a head has been committed that names these copies.
func (s *Store) Named(ids []format.ID) {
	s.heads.committed(ids)
}

// MustName reports whether another head is needed, since the newest one does not name the right copies.
func (s *Store) MustName() bool {
	return s.heads.isOutdated()
}

// Each returns the copies that may have an object, each as a store of its own, those first that are likely to answer.
func (s *Store) Each(text string) (all []objects.Store) {
	return s.reader.each(text)
}

// Complete returns the complete copies of the store's volume, or of a volume from which it was cloned, for a check of each.
func (s *Store) Complete(volume format.ID) (all []needs.Copy) {
	return s.reader.completeCopies(volume)
}

// Gather reads many ranges with one round trip to each copy. It asks the copy that Get would ask first,
// if that copy answers; a copy on this host only for direct parts. A late answer does not mark the copy as silent,
// because a disk may need long for so many ranges.
func (s *Store) Gather(ctx context.Context, parts []*gather.Part) {
	s.GatherFrom(ctx, parts, func(format.Name) *Store { return s })
}

// GathersAll reports whether all copies of the volume and of its origins are on other hosts.
func (s *Store) GathersAll() bool {
	return s.registry.areAllRemote()
}

// Origins returns the volumes from which this one was cloned, also indirectly, and whose objects it reads.
func (s *Store) Origins() (all []format.ID) {
	return s.registry.originIDs()
}

// IsRemote reports whether all copies of this volume, or of one of its origins, are on other hosts. It is false for any other volume.
func (s *Store) IsRemote(volume format.ID) bool {
	return s.registry.isRemote(volume)
}

// IsRetired reports whether the control plane has said that one of the origins was deleted.
func (s *Store) IsRetired(origin format.ID) bool {
	return s.registry.isRetired(origin)
}

// Get implements [objects.Store].
func (s *Store) Get(ctx context.Context, name string, off int64, p []byte) error {
	return s.reader.get(ctx, name, off, p)
}

// Tail implements [objects.Store].
func (s *Store) Tail(ctx context.Context, name string, most int64) (b []byte, err error) {
	return s.reader.tail(ctx, name, most)
}

// GetNow implements [objects.Quick].
func (s *Store) GetNow(text string, off int64, p []byte) bool {
	return s.reader.fetch(text, off, p) == objects.Done
}

// Fetch implements [objects.Fetcher]: a copy on this host may be in the system's cache.
func (s *Store) Fetch(text string, off int64, p []byte) objects.Fetched {
	return s.reader.fetch(text, off, p)
}

// Direct is for this module's gateways. It returns an object's file if a short range should be read from the copy on this host, past the system's cache.
func (s *Store) Direct(text string, off int64, n int) *direct.File {
	if f := s.registry.localCopy(text); f != nil {
		return f.Direct(text, off, n)
	}
	return nil
}

// List implements [objects.Store]. A complete copy has all objects. The others may have more that nothing needs, and are listed, too, if they can be reached.
func (s *Store) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	return s.reader.list(ctx, prefix, visit)
}

// Measure is how the volume says which objects it needs. All copies are compared with that.
func (s *Store) Measure(source needs.Source) {
	s.requirements.source.Store(&source)
	s.registry.doubtAll()
}

// Put implements [objects.Store].
func (s *Store) Put(ctx context.Context, text string, b []byte) error {
	return s.writer.put(ctx, text, b, nil)
}

// PutByRecipe implements [objects.ByRecipe].
func (s *Store) PutByRecipe(ctx context.Context, text string, b, recipe []byte) error {
	return s.writer.put(ctx, text, b, recipe)
}

// Delete implements [objects.Store]. A copy that can't be reached is swept when it answers again.
func (s *Store) Delete(ctx context.Context, text string) error {
	return s.writer.delete(ctx, text)
}

// Room implements [objects.Roomy]: the least that a complete copy has.
func (s *Store) Room() (left, size uint64, err error) {
	l := s.Load()
	return l.Free, l.Size, nil
}

// KeepsReserve says that a PUT leaves the reserve on each disk: a copy whose disk has no more moves to another disk.
func (*Store) KeepsReserve() bool { return true }

// Settled reports whether nothing can be done about the copies at present, when they were last looked at.
func (s *Store) Settled() bool { return s.settled.Load() }

// Suspect says that some copy has returned wrong bytes of an object. The object is checked in all copies, and is stored again where it is damaged.
func (s *Store) Suspect(text string) {
	if n, ok := format.ParseName(text); ok {
		s.suspects.add(n)
	}
}

// Progress returns how far a rebuild has come; zero if there is none.
func (s *Store) Progress() Progress { return s.rebuilder.status() }

var (
	_ direct.Store     = (*Store)(nil)
	_ gather.Store     = (*Store)(nil)
	_ needs.Measured   = (*Store)(nil)
	_ needs.Inspected  = (*Store)(nil)
	_ objects.Store    = (*Store)(nil)
	_ objects.Quick    = (*Store)(nil)
	_ objects.Roomy    = (*Store)(nil)
	_ objects.ByRecipe = (*Store)(nil)
)
