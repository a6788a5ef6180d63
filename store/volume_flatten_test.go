package store

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

func checkpointName(number int) string { return fmt.Sprintf("%016x-%016x-%016x", number, 1, 0) }

// flatClone opens a clone that has the snapshot monday, and registers its checkpoint 5.
func flatClone(t *testing.T, s *Store, c *Volume) WriterRef {
	t.Helper()
	w := ref(open(t, s, c.Log.LogID, asGateway))
	err := errors.Join(s.ReportSnapshots(t.Context(), c.VolumeID, w, listed(1, snapshot("monday"))),
		s.ReportVolume(t.Context(), c.VolumeID, w, VolumeReport{Checkpoint: checkpointName(5)}))
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func releaseOf(ctx context.Context, s *Store, c *Volume, w WriterRef) error {
	toEmpty, err := s.ReleaseOrigins(ctx, c.VolumeID, w, checkpointName(5), "")
	return errors.Join(err, equal("origin to empty", toEmpty, ""))
}

func isClone(t *testing.T, v *Volume) bool {
	t.Helper()
	rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
	return rec.Origin != nil
}

func mustRetire(t *testing.T, s *Store, v *Volume) {
	t.Helper()
	if _, err := s.RetireVolume(t.Context(), v.VolumeID, 0); err != nil {
		t.Fatal(err)
	}
}

// Only the present writer releases an origin, with a registered checkpoint, and while the volume has no clone. Then the origin can be deleted.
func TestReleaseOrigins(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, clones := withClones(t, s, 1)
	c := clones[0]
	former := flatClone(t, s, c)
	w := ref(open(t, s, c.Log.LogID, asGateway, takeover))
	own := heldClone(t, s, c, w)
	refused := func(what string, w WriterRef, checkpoint, emptied string, want error) {
		t.Helper()
		if _, err := s.ReleaseOrigins(ctx, c.VolumeID, w, checkpoint, emptied); !errors.Is(err, want) || !isClone(t, c) {
			t.Errorf("%s: %v, want %v", what, err, want)
		}
	}
	refused("with a clone", w, checkpointName(5), "", ErrConflict)
	if err := endVolume(ctx, s, own); err != nil {
		t.Fatal(err)
	}
	refused("a former writer", former, checkpointName(5), "", ErrSuperseded)
	refused("an unregistered checkpoint", w, checkpointName(6), "", ErrConflict)
	refused("another writer's checkpoint", w, fmt.Sprintf("%016x-%016x-%016x", 5, 0, 0), "", ErrConflict)
	refused("no checkpoint", w, "", "", ErrInvalid)
	refused("an origin that exists as emptied", w, checkpointName(5), v.VolumeID, ErrConflict)
	for range 2 {
		if toEmpty, err := s.ReleaseOrigins(ctx, c.VolumeID, w, checkpointName(4), ""); err != nil || toEmpty != "" || isClone(t, c) {
			t.Fatalf("with a newer checkpoint on record: %q, %v", toEmpty, err)
		}
	}
	if task := taskOf(s, v, true); task == nil || task.Kind != SnapshotRelease || task.TaskID != c.VolumeID {
		t.Errorf("the origin's task is %+v", task)
	}
	if err := endVolume(ctx, s, v); err != nil {
		t.Errorf("delete the origin: %v", err)
	}
}

// Each deleted origin of the last clone stays on record until its objects are gone. An origin with another clone stays for that clone.
func TestReleaseDeletedOrigins(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	first, pair := withClones(t, s, 2)
	chain := []*Volume{pair[0]}
	for range 2 {
		v := chain[0]
		w := flatClone(t, s, v)
		chain = append([]*Volume{heldClone(t, s, v, w)}, chain...)
		if err := s.CloseLog(ctx, w); err != nil {
			t.Fatal(err)
		}
		mustRetire(t, s, v)
	}
	mustRetire(t, s, first)
	c, w, emptied := chain[0], flatClone(t, s, chain[0]), ""
	if _, err := s.ReleaseOrigins(ctx, c.VolumeID, w, checkpointName(5), first.VolumeID); !errors.Is(err, ErrConflict) {
		t.Errorf("an origin that another clone needs was emptied: %v", err)
	}
	for _, origin := range chain[1:] {
		for range 2 { // the answer was lost
			toEmpty, err := s.ReleaseOrigins(ctx, c.VolumeID, w, checkpointName(5), emptied)
			if err != nil || toEmpty != origin.VolumeID || retiredOn(t, origin) == nil || !isClone(t, c) {
				t.Fatalf("%q is to be emptied, want %s: %v", toEmpty, origin.VolumeID, err)
			}
		}
		emptied = origin.VolumeID
	}
	if toEmpty, err := s.ReleaseOrigins(ctx, c.VolumeID, w, checkpointName(5), emptied); err != nil || toEmpty != "" || isClone(t, c) {
		t.Fatalf("%q, %v", toEmpty, err)
	}
	if retiredOn(t, chain[1]) != nil || retiredOn(t, chain[2]) != nil || !equalSets(retiredOn(t, first), []string{pair[1].VolumeID}) {
		t.Errorf("the first volume is kept for %v", retiredOn(t, first))
	}
}

func asFlatten(r *OpenLogRequest) {
	asGateway(r)
	r.Name, r.Recovering = view.FlattenName, true
}

// idleClone returns a clone that has the snapshot monday, and no writer.
func idleClone(t *testing.T, s *Store) *Volume {
	t.Helper()
	_, clones := withClones(t, s, 1)
	if err := s.CloseLog(t.Context(), flatClone(t, s, clones[0])); err != nil {
		t.Fatal(err)
	}
	return clones[0]
}

// A volume has clones, or is being flattened. It can be cloned as soon as its origins are released.
func TestFlattenExcludesClones(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := idleClone(t, s)
	c := makeClone(t, s, v)
	if err := errors.Join(answered(openOn(ctx, s, v, asFlatten), ErrConflict), endVolume(ctx, s, c)); err != nil {
		t.Fatalf("a flatten under a clone: %v", err)
	}
	w := ref(open(t, s, v.Log.LogID, asFlatten))
	if err := errors.Join(answered(cloning(ctx, s, cloneReq(t, s, v)), ErrConflict), releaseOf(ctx, s, v, w)); err != nil {
		t.Fatalf("a clone during a flatten: %v", err)
	}
	makeClone(t, s, v)
}

func startFlatten(ctx context.Context, s *Store, v *Volume) error {
	_, err := s.CreateJob(ctx, CreateJobRequest{
		Kind: view.KindFlatten, Volumes: []string{v.VolumeID}, Request: []byte("{}"),
	})
	return err
}

// The same holds for a job, also while it has no owner.
func TestFlattenJobExcludesClones(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := idleClone(t, s)
	c := makeClone(t, s, v)
	if err := errors.Join(answered(startFlatten(ctx, s, v), ErrConflict), endVolume(ctx, s, c), startFlatten(ctx, s, v)); err != nil {
		t.Fatalf("a flatten under a clone: %v", err)
	}
	r := cloneReq(t, s, v)
	_, err := s.CreateJob(ctx, CreateJobRequest{Kind: "clone", Volumes: []string{r.Name}, Creates: true, From: r.From, Request: []byte("{}")})
	if err := errors.Join(answered(err, ErrConflict), answered(cloning(ctx, s, r), ErrConflict)); err != nil {
		t.Errorf("a clone during a flatten: %v", err)
	}
}

// Such a job could wait for an owner that would only refuse it, and would keep the flatten out meanwhile.
func TestMoveJobOfACloneIsRefused(t *testing.T) {
	t.Parallel()
	s := shared.store
	origin, clones := withClones(t, s, 1)
	for _, v := range []*Volume{origin, clones[0]} {
		r := jobReq("move", v)
		r.Store = "/srv/other"
		check(t, answered(posted(s.CreateJob(t.Context(), r)), ErrConflict))
	}
}

func flattenRaces() []race {
	s := shared.store
	stage := func(t *testing.T, n int) (v *Volume, clones []*Volume, w WriterRef) {
		v, clones = withClones(t, s, n)
		return v, clones, flatClone(t, s, clones[0])
	}
	return []race{
		{"CreateJob", "cloned before its flatten", schema.TableClones, func(t *testing.T, p *plan) error {
			v := idleClone(t, s)
			r := cloneReq(t, s, v)
			p.before = func() error { return cloning(t.Context(), s, r) }
			return answered(startFlatten(p.in(t.Context()), shared.edges, v), ErrConflict)
		}},
		{"CreateJob", "another flatten created meanwhile", schema.TableJobQueues, func(t *testing.T, p *plan) error {
			v := idleClone(t, s)
			p.before = func() error { return startFlatten(t.Context(), s, v) }
			return answered(startFlatten(p.in(t.Context()), shared.edges, v), ErrJobConflict)
		}},
		{"CreateLog", "a job to flatten its origin created", schema.TableJobQueues, func(t *testing.T, p *plan) error {
			v := idleClone(t, s)
			p.before = func() error { return startFlatten(t.Context(), s, v) }
			return answered(cloning(p.in(t.Context()), shared.edges, cloneReq(t, s, v)), ErrConflict)
		}},
		{"OpenLog", "cloned under a flatten", schema.TableClones, func(t *testing.T, p *plan) error {
			v := idleClone(t, s)
			r := cloneReq(t, s, v)
			p.before = func() error { return cloning(t.Context(), s, r) }
			return answered(openOn(p.in(t.Context()), shared.edges, v, asFlatten), ErrConflict)
		}},
		{"CreateLog", "a flatten opens its origin", schema.TableWriters, func(t *testing.T, p *plan) error {
			v := idleClone(t, s)
			p.before = func() error { return openOn(t.Context(), s, v, asFlatten) }
			return answered(cloning(p.in(t.Context()), shared.edges, cloneReq(t, s, v)), ErrConflict)
		}},
		{"ReleaseOrigins", "the volume cloned meanwhile", schema.TableClones, func(t *testing.T, p *plan) error {
			_, clones, w := stage(t, 1)
			r := cloneReq(t, s, clones[0])
			p.before = func() error {
				_, err := s.CreateVolume(t.Context(), r)
				return err
			}
			return answered(releaseOf(p.in(t.Context()), shared.edges, clones[0], w), ErrConflict)
		}},
		{"ReleaseOrigins", "its writer fenced meanwhile", schema.TableLogs, func(t *testing.T, p *plan) error {
			_, clones, w := stage(t, 1)
			p.before = func() error {
				open(t, s, clones[0].Log.LogID, asGateway, takeover)
				return nil
			}
			return answered(releaseOf(p.in(t.Context()), shared.edges, clones[0], w), ErrSuperseded)
		}},
		{"ReleaseOrigins", "its origin retired meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, clones, w := stage(t, 2)
			p.before = func() error {
				mustRetire(t, s, v)
				return nil
			}
			err := releaseOf(p.in(t.Context()), shared.edges, clones[0], w)
			return errors.Join(err, equal("clones of the deleted origin", len(retiredOn(t, v)), 1))
		}},
		{"ReleaseOrigins", "another clone of its deleted origin deleted meanwhile", schema.TableRetired, func(t *testing.T, p *plan) error {
			v, clones, w := stage(t, 3)
			mustRetire(t, s, v)
			p.before = func() error { return endVolume(t.Context(), s, clones[1]) }
			err := releaseOf(p.in(t.Context()), shared.edges, clones[0], w)
			return errors.Join(err, equal("clones of the deleted origin", len(retiredOn(t, v)), 1))
		}},
	}
}

func lostOfFlatten() []lostAnswer {
	return []lostAnswer{{action: "ReleaseOrigins", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
		_, clones := withClones(t, s, 1)
		w := flatClone(t, s, clones[0])
		return func(ctx context.Context, s *Store) (any, error) { return nil, releaseOf(ctx, s, clones[0], w) },
			func() error { return equal("a clone", isClone(t, clones[0]), false) }
	}}}
}
