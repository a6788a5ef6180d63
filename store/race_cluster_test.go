package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/store/internal/rollback"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// edgeOf is another server on the etcd of one that runs, whose calls follow the plans
// in their contexts. It runs no loops; its view is the other one's.
func edgeOf(t *testing.T, s *Store, o Options) *Store {
	t.Helper()
	o.Lease, o.Logger = s.opts.Lease, quiet()
	edge, err := New(edgeClient(s.client, nil), o)
	if err != nil {
		t.Fatal(err)
	}
	edge.view, edge.rollback.Identity = s.view, s.rollback.Known()
	return edge
}

// keyRaces are those of the keys and the period of grants. They are all daemons' of an
// etcd, so each race has one of its own.
func keyRaces() []race {
	return []race{
		{"RotateKeys", "rotated twice at once", schema.TableKeys, func(t *testing.T, p *plan) error {
			s := rotating(t)
			daemon(t, s) // lacks what is published
			var first *KeyRing
			p.before = func() (err error) {
				first, err = s.RotateKeys(t.Context())
				return err
			}
			now, err := edgeOf(t, s, Options{}).RotateKeys(p.in(t.Context()))
			if err != nil {
				return err
			}
			return equal("what another server has published is there still", slices.Equal(now.Keys, first.Keys), true)
		}},
		{"RetireKey", "rotated meanwhile", schema.TableKeys, func(t *testing.T, p *plan) error {
			s := rotating(t)
			before, err := s.RotateKeys(t.Context()) // nobody lacks it
			if err != nil {
				t.Fatal(err)
			}
			daemon(t, s)
			p.before = func() error { return rotated(s.RotateKeys(t.Context())) }
			now, err := edgeOf(t, s, Options{}).RetireKey(p.in(t.Context()), before.Keys[0].KeyID)
			if err != nil {
				return err
			}
			return equal("states of the keys", fmt.Sprint(states(now)), fmt.Sprint([]KeyState{KeyRetired, KeySigning, KeyPublished}))
		}},
		{"let a key sign", "one retired meanwhile", schema.TableKeys, func(t *testing.T, p *plan) error {
			s := rotating(t)
			before, err := s.RotateKeys(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			published(t, s)
			p.before = func() error { return rotated(s.RetireKey(t.Context(), before.Keys[0].KeyID)) }
			err = edgeOf(t, s, Options{}).promoteKey(p.in(t.Context()))
			return errors.Join(err, statesAre(t, s, KeyRetired, KeyVerifying, KeySigning))
		}},
		{"let a key sign", "another server lets it sign", schema.TableKeys, func(t *testing.T, p *plan) error {
			s := rotating(t)
			published(t, s)
			writes := versionOf(t, s, schema.KeyGrantKeys)
			p.before = func() error { return s.promoteKey(t.Context()) }
			err := edgeOf(t, s, Options{}).promoteKey(p.in(t.Context()))
			return errors.Join(err, statesAre(t, s, KeyVerifying, KeySigning),
				equal("writes of the keys", versionOf(t, s, schema.KeyGrantKeys), writes+1))
		}},
		{"let a key sign", "a daemon comes meanwhile", schema.TableLive, func(t *testing.T, p *plan) error {
			s := rotating(t)
			published(t, s)
			late := daemonReq(t)
			p.before = func() error { return handedOut(s.Register(t.Context(), late)) }
			err := edgeOf(t, s, Options{}).promoteKey(p.in(t.Context()))
			return errors.Join(err, statesAre(t, s, KeySigning, KeyPublished))
		}},
		{"next period", "other servers are ahead", schema.TableKeys, func(t *testing.T, p *plan) error {
			s := rotating(t)
			other := edgeOf(t, s, Options{GrantPeriod: 1}) // it has always lasted long enough
			p.before = func() error {
				for range 2 {
					if _, err := other.advancePeriod(t.Context()); err != nil {
						return err
					}
				}
				return nil
			}
			if _, err := edgeOf(t, s, Options{GrantPeriod: 1}).advancePeriod(p.in(t.Context())); err != nil {
				return err
			}
			es, _, err := s.db.Read(t.Context(), schema.KeyPeriod)
			if err != nil {
				t.Fatal(err)
			}
			rec, err := schema.Decode[schema.PeriodRecord](schema.KeyPeriod, es[0].Value)
			return errors.Join(err, equal("period", rec.Period, 3), equal("writes", versionOf(t, s, schema.KeyPeriod), 3))
		}},
	}
}

func rotated(_ *KeyRing, err error) error { return err }

// published adds a key that is to sign and that nobody lacks.
func published(t *testing.T, s *Store) {
	t.Helper()
	if err := s.changeRing(t.Context(), func(r *schema.KeyRingRecord, life uint64) (bool, error) { return true, publishKey(r, life) }); err != nil {
		t.Fatal(err)
	}
}

func statesAre(t *testing.T, s *Store, want ...KeyState) error {
	t.Helper()
	r, err := s.KeyRing(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return equal("states of the keys", fmt.Sprint(states(r)), fmt.Sprint(want))
}

// lifeRaces are those against a life of etcd that begins: another server has noticed
// that etcd was set back, and this one has not. Each has an etcd of its own.
func lifeRaces() []race {
	// stage is a server on the edge and one beside it, which ends the life.
	stage := func(t *testing.T, p *plan) (edge, s *Store) {
		e := own(t, t.TempDir())
		s = startOwn(t, e, Options{CallTimeout: time.Minute})
		edge, stop, err := startOn(edgeClient(e.Client, nil), e.Lease, Options{CallTimeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(stop)
		p.at = schema.TableLogs // the identity is read anew on the way
		p.before = func() error {
			_, err := s.rollback.ReloadIdentity(context.WithoutCancel(t.Context()), rollback.NewGeneration{Least: 1})
			return err
		}
		return edge, s
	}
	return []race{
		{"OpenLog", "a new life begun", "cluster", func(t *testing.T, p *plan) error {
			edge, s := stage(t, p)
			l := makeLog(t, s)
			a, err := edge.OpenLog(p.in(t.Context()), OpenLogRequest{Log: l.LogID})
			if err != nil {
				return err
			}
			rec, _ := recordIn[schema.LogRecord](t, s, schema.PrefixLogs+l.LogID)
			return errors.Join(equal("epoch", a.Epoch, uint64(1)<<view.GenerationShift),
				equal("state", rec.Replicas[0].State, ReplicaPresent))
		}},
		{"CreateLog", "a new life begun", "cluster", func(t *testing.T, p *plan) error {
			// Made in the life before, it would be taken for one that a backup brought back.
			edge, s := stage(t, p)
			r := on(t, daemons(t, s, 1)...)
			l, err := edge.CreateLog(p.in(t.Context()), r)
			if err != nil {
				return err
			}
			rec, _ := recordIn[schema.LogRecord](t, s, schema.PrefixLogs+l.LogID)
			return equal("life", rec.Generation, 1)
		}},
		{"adopt a set", "a new life begun", "cluster", func(t *testing.T, p *plan) error {
			// What daemons have reported before is no word on what is there now.
			edge, s := stage(t, p)
			b := newBehind(t, s)
			b.views = []*Store{s, edge}
			b.known(t)
			err := b.adopts(p.in(t.Context()), edge)
			return errors.Join(answered(err, nil), equal("set version", b.record(t).SetVersion, 1))
		}},
	}
}
