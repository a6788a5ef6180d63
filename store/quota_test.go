package store

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/history"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/test/await"
)

// tenant is a client in a group of its own name. Its volumes begin with 1 GiB.
type tenant struct {
	t   *testing.T
	ctx context.Context
	QuotaHolder
}

func newTenant(t *testing.T, kind string, most QuotaAmount) tenant {
	t.Helper()
	name := uuid.NewString()
	n := tenant{t, as(t, name, caller.RoleClient, name, name), QuotaHolder{kind, name}}
	if most != (QuotaAmount{}) {
		check(t, n.set(most))
	}
	return n
}

func ownerOfGiB(t *testing.T, n int64) tenant {
	return newTenant(t, QuotaOwner, QuotaAmount{SizeBytes: n << 30})
}

func (n tenant) set(most QuotaAmount) error {
	_, err := shared.store.SetQuota(n.t.Context(), n.QuotaHolder, most)
	return err
}

func (n tenant) create() error { return n.createAt(n.ctx, shared.store) }

func (n tenant) createAt(ctx context.Context, s *Store) error {
	_, err := s.CreateVolume(ctx, volumeReq(n.t, shared.store))
	return err
}

func (n tenant) served() (*Volume, WriterRef) {
	n.t.Helper()
	v, err := shared.store.CreateVolume(n.ctx, volumeReq(n.t, shared.store))
	if err != nil {
		n.t.Fatal(err)
	}
	return v, ref(open(n.t, shared.store, v.Log.LogID, asGateway))
}

func (n tenant) uses(gib, volumes int64) error {
	s := shared.store
	check(n.t, s.view.WaitRevision(n.ctx, etcdRevision(n.t, s)))
	for _, q := range s.View().Quotas() {
		if q.QuotaHolder == n.QuotaHolder {
			q.Used.LogBytes = 0
			return equal("the use", q.Used, QuotaAmount{SizeBytes: gib << 30, Volumes: volumes})
		}
	}
	return ErrNotFound
}

func (n tenant) gets(ctx context.Context, s *Store, v *Volume) error {
	return s.SetLogOwner(ctx, v.Log.LogID, Ownership{Groups: []string{n.Name}}, 0)
}

func overQuota(err error) error { return answered(err, ErrQuotaExceeded) }

func TestQuotaOfSize(t *testing.T) {
	t.Parallel()
	s, n := shared.store, ownerOfGiB(t, 3)
	v, w := n.served()
	check(t, overQuota(s.ResizeVolume(n.ctx, v.Name, 3<<30+VolumeBlock)))
	grow := CreateJobRequest{Kind: "grow", Volumes: []string{v.Name}, SizeBytes: 4 << 30}
	check(t, overQuota(posted(s.CreateJob(n.ctx, grow))))
	check(t, answered(s.ReserveGrowth(as(t, "stranger", caller.RoleClient), v.Name, 2<<30), ErrForeignLog))
	check(t, s.ReserveGrowth(n.ctx, v.Name, 3<<30), n.uses(3, 1), overQuota(n.create()))
	check(t, s.CloseLog(t.Context(), w), n.uses(1, 1), n.create(), n.uses(2, 2))

	w = ref(open(t, s, v.Log.LogID, asGateway)) // it rolls back to a larger snapshot
	check(t, s.ReportSnapshots(t.Context(), v.Name, w, sized(1, 8<<30)), n.uses(9, 2))
	check(t, s.ReserveGrowth(n.ctx, v.Name, 8<<30), overQuota(n.create()))
	check(t, s.DeleteQuota(t.Context(), n.QuotaHolder), n.create())
	check(t, answered(s.DeleteQuota(t.Context(), n.QuotaHolder), ErrNotFound))
}

func TestQuotaOfAGroup(t *testing.T) {
	t.Parallel()
	s, admin, n := shared.store, t.Context(), newTenant(t, QuotaGroup, QuotaAmount{Volumes: 2})
	v, w := n.served()
	check(t, n.gets(admin, s, makeVolume(t, s)), n.uses(2, 2))
	check(t, overQuota(n.create()), overQuota(n.gets(admin, s, makeVolume(t, s))))
	check(t, n.set(QuotaAmount{Volumes: 1}), s.ReserveGrowth(n.ctx, v.Name, 2<<30), s.CloseLog(admin, w))
	check(t, s.SetLogOwner(n.ctx, v.Log.LogID, Ownership{Groups: []string{n.Name, "other"}}, 0))
	check(t, answered(s.SetLogOwner(n.ctx, v.Log.LogID, Ownership{Groups: []string{}}, 0), ErrForeignLog))
	check(t, s.SetLogOwner(n.ctx, v.Log.LogID, Ownership{Owner: "heir", Groups: []string{}}, 0), n.uses(1, 1))
}

func TestQuotaAllowsAdoption(t *testing.T) {
	t.Parallel()
	s, n := shared.store, newTenant(t, QuotaOwner, QuotaAmount{SizeBytes: 1})
	r := volumeReq(t, s)
	r.Adopt = &Adoption{VolumeID: uuid.NewString(), InitialFormat: NewVolumeFormat}
	_, err := s.CreateVolume(as(t, n.Name, caller.RoleAdmin), r)
	check(t, err, n.uses(1, 1))
}

func TestLimitsAndQuotasNeedUpgrades(t *testing.T) {
	t.Parallel()
	e, ctx := own(t, t.TempDir()), t.Context()
	s := knowingServers(t, startOwn(t, e, Options{}), 1)
	v := makeVolume(t, s)
	check(t, s.SetLimits(ctx, v.Name, VolumeLimits{IOPS: 1}))
	check(t, answered(s.SetLimits(as(t, "stranger", caller.RoleClient), v.Name, VolumeLimits{}), ErrForeignLog))
	open(t, s, v.Log.LogID, asGateway, func(r *OpenLogRequest) { r.Name, r.Host = view.GatewayName, "h1" })
	check(t, s.SetLimits(ctx, v.Name, VolumeLimits{}))
}

func TestGuestRatesReachOtherServers(t *testing.T) {
	t.Parallel()
	s, renewing := shared.store, second(t, Options{HistoryStep: 20 * time.Millisecond})
	v, w := servedVolume(t, s)
	check(t, renewing.view.WaitRevision(t.Context(), etcdRevision(t, s)))
	reports := func(a history.GuestActivity, want history.GuestRates) {
		w.Guest = a
		_, err := renewing.Renew(t.Context(), w)
		check(t, err)
		await.Until(t, "the other server has the rates", func() bool {
			seen, _ := s.View().Volume(v.Name)
			return seen.Guest == want
		})
	}
	const sec = time.Second
	reports(history.GuestActivity{
		Reads: 2, Writes: 4, ReadBytes: 6, WrittenBytes: 8,
		ReadTime: 2 * sec, WriteTime: 8 * sec, Throttled: sec, During: 2 * sec,
	}, history.GuestRates{
		Reads: 1, Writes: 2, ReadBytes: 3, WrittenBytes: 4, ReadLatency: sec, WriteLatency: 2 * sec, Throttled: 0.5,
	})
	reports(history.GuestActivity{During: time.Millisecond}, history.GuestRates{})
}

func quotaRaces() []race {
	s, edges := shared.store, shared.edges
	// giving plays a volume of 1 GiB that goes to a group with room for just that.
	giving := func(meanwhile func(tenant, *Volume, WriterRef) error) func(*testing.T, *plan) error {
		return func(t *testing.T, p *plan) error {
			n := newTenant(t, QuotaGroup, QuotaAmount{SizeBytes: 1 << 30})
			v, w := servedVolume(t, s)
			p.before = func() error { return meanwhile(n, v, w) }
			return overQuota(n.gets(p.in(t.Context()), edges, v))
		}
	}
	return []race{
		{"CreateLog", "another volume fills the quota", schema.TableQuotas, func(t *testing.T, p *plan) error {
			n := ownerOfGiB(t, 1)
			p.before = n.create
			return overQuota(n.createAt(p.in(n.ctx), edges))
		}},
		{"CreateLog", "a quota is set and filled", schema.TableQuotas, func(t *testing.T, p *plan) error {
			n := ownerOfGiB(t, 0)
			p.before = func() error { return errors.Join(n.set(QuotaAmount{Volumes: 1}), n.create()) }
			return overQuota(n.createAt(p.in(n.ctx), edges))
		}},
		{"ReserveGrowth", "another volume grows", schema.TableQuotas, func(t *testing.T, p *plan) error {
			n := ownerOfGiB(t, 3)
			a, _ := n.served()
			b, _ := n.served()
			p.before = func() error { return s.ReserveGrowth(n.ctx, b.Name, 2<<30) }
			return overQuota(edges.ReserveGrowth(p.in(n.ctx), a.Name, 2<<30))
		}},
		{"ReserveGrowth", "given away", schema.TableLogs, func(t *testing.T, p *plan) error {
			n := newTenant(t, QuotaGroup, QuotaAmount{SizeBytes: 1 << 30})
			v, _ := servedVolume(t, s)
			p.before = func() error { return n.gets(t.Context(), s, v) }
			return overQuota(edges.ReserveGrowth(p.in(t.Context()), v.Name, 2<<30))
		}},
		{"ReserveGrowth", "more is reserved", schema.TableGrowth, func(t *testing.T, p *plan) error {
			n := ownerOfGiB(t, 0)
			v, _ := n.served()
			p.before = func() error { return s.ReserveGrowth(n.ctx, v.Name, 3<<30) }
			err := edges.ReserveGrowth(p.in(n.ctx), v.Name, 2<<30)
			return errors.Join(err, n.set(QuotaAmount{Volumes: 1}), n.uses(3, 1))
		}},
		{"SetLogOwner", "the quota is filled", schema.TableQuotas, giving(func(n tenant, _ *Volume, _ WriterRef) error {
			return n.gets(n.t.Context(), s, makeVolume(n.t, s))
		})},
		{"SetLogOwner", "growth is reserved", schema.TableGrowth, giving(func(n tenant, v *Volume, _ WriterRef) error {
			return s.ReserveGrowth(n.t.Context(), v.Name, 2<<30)
		})},
		{"SetLogOwner", "it has grown", schema.TableVolumes, giving(func(n tenant, v *Volume, w WriterRef) error {
			return s.ReportSnapshots(n.t.Context(), v.Name, w, sized(1, 2<<30))
		})},
		{"SetLogOwner", "given to another", schema.TableLogs, func(t *testing.T, p *plan) error {
			n := ownerOfGiB(t, 0)
			v, w := n.served()
			check(t, s.CloseLog(t.Context(), w))
			p.before = func() error { // without the volume's record, so that only the log's comparison stands
				rec, e := recordOf[schema.LogRecord](t, schema.PrefixLogs+v.Log.LogID)
				rec.Owner = "ann"
				return byHand(t.Context(), e.Key, *rec)
			}
			return answered(edges.SetLogOwner(p.in(n.ctx), v.Log.LogID, Ownership{Owner: "bob"}, 0), ErrForeignLog)
		}},
		{"SetLogOwner", "joined to a guest's group", schema.TableProtection, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			key := schema.PrefixProtection + v.VolumeID
			p.before = func() error {
				return byHand(t.Context(), key, schema.ProtectionRecord{Header: schema.NewHeader(), Together: v.Name})
			}
			err := edges.SetLogOwner(p.in(t.Context()), v.Log.LogID, Ownership{Groups: []string{"ops"}}, 0)
			rec, _ := recordOf[schema.ProtectionRecord](t, key)
			return errors.Join(err, equal("the parties", fmt.Sprint(rec.Parties), "[ops]"))
		}},
		{"SetLogOwner", "the writer returns", schema.TableWriters, func(t *testing.T, p *plan) error {
			n := ownerOfGiB(t, 0)
			v, w := n.served()
			expire(t, s, schema.PrefixWriters+v.Log.LogID)
			p.before = func() error {
				_, err := s.Renew(t.Context(), w)
				return err
			}
			return answered(edges.SetLogOwner(p.in(n.ctx), v.Log.LogID, Ownership{Owner: "bob"}, 0), ErrLogInUse)
		}},
		{"ChangeVolume", "changed meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, ctx := makeVolume(t, s), t.Context()
			p.before = func() error { return s.SetLimits(ctx, v.Name, VolumeLimits{IOPS: 1}) }
			err := edges.ChangeVolume(p.in(ctx), v.Name, v.ModRevision, func(ctx context.Context, _ *Volume) error {
				return edges.SetLimits(ctx, v.Name, VolumeLimits{IOPS: 2})
			})
			return answered(err, ErrPrecondition)
		}},
		{"SetLimits", "deleted meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, ctx := makeVolume(t, s), t.Context()
			check(t, s.SetLimits(ctx, v.Name, VolumeLimits{IOPS: 1}), s.DeleteVolume(ctx, v.Name, 0, false))
			p.before = func() error { return s.DeleteVolume(ctx, v.Name, 0, true) }
			err := edges.SetLimits(p.in(ctx), v.Name, VolumeLimits{IOPS: 2})
			_, left := recordOf[schema.LimitsRecord](t, schema.PrefixLimits+v.VolumeID)
			return errors.Join(answered(err, ErrNotFound), equal("limits are left", left.Exists(), false))
		}},
	}
}

func lostOfQuotas() []lostAnswer {
	return []lostAnswer{
		{action: "SetLimits", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v := makeVolume(t, s)
			return func(ctx context.Context, s *Store) (any, error) {
				return nil, s.SetLimits(ctx, v.Name, VolumeLimits{IOPS: 1})
			}, func() error { return equal("entries", entriesOf(t, s, JournalVolumeLimits, v.Log.LogID), 1) }
		}},
		{action: "ChangeVolume", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v := makeVolume(t, s)
			return func(ctx context.Context, s *Store) (any, error) {
				return nil, s.ChangeVolume(ctx, v.Name, 0, func(ctx context.Context, _ *Volume) error {
					return s.SetLimits(ctx, v.Name, VolumeLimits{IOPS: 1})
				})
			}, func() error { return equal("entries", entriesOf(t, s, JournalVolumeLimits, v.Log.LogID), 1) }
		}},
		{action: "ReserveGrowth", stage: func(t *testing.T, _ *Store) (lostCall, func() error) {
			n := ownerOfGiB(t, 2)
			v, _ := n.served()
			call := func(ctx context.Context, s *Store) (any, error) { return nil, s.ReserveGrowth(ctx, v.Name, 2<<30) }
			return call, func() error { return n.uses(2, 1) }
		}},
		{action: "SetLogOwner", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			n, v := newTenant(t, QuotaGroup, QuotaAmount{Volumes: 1}), makeVolume(t, s)
			call := func(ctx context.Context, s *Store) (any, error) { return nil, n.gets(ctx, s, v) }
			return call, func() error { return n.uses(1, 1) }
		}},
	}
}

func tellingsOfQuotas() []telling {
	return []telling{
		{kind: JournalVolumeLimits, stage: func(t *testing.T, s *Store) (func(context.Context) error, string) {
			v, to := makeVolume(t, s), VolumeLimits{IOPS: 1}
			return func(ctx context.Context) error { return s.SetLimits(ctx, v.Name, to) }, v.Log.LogID
		}},
		{kind: JournalVolumeCompression, stage: func(t *testing.T, s *Store) (func(context.Context) error, string) {
			v := makeVolume(t, s)
			return func(ctx context.Context) error { return s.SetCompress(ctx, v.Name, false) }, v.Log.LogID
		}},
		{kind: JournalQuotaChanged, stage: func(_ *testing.T, s *Store) (func(context.Context) error, string) {
			return func(ctx context.Context) error {
				_, err := s.SetQuota(ctx, QuotaHolder{QuotaOwner, uuid.NewString()}, QuotaAmount{Volumes: 1})
				return err
			}, ""
		}},
	}
}
