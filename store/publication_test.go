package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/store/internal/publications"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/test/await"
)

// noWait is a closed channel.
func noWait() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}

func offerProxy(t *testing.T, s *Store, v *Volume) {
	t.Helper()
	_, _, err := s.AnnounceProxy(t.Context(), t.Context(), v.Log.Replicas[0].DaemonID, Proxy{Address: "127.0.0.1:10809", Gateways: 64, Stores: []string{v.Stores[0].URL}}, "")
	check(t, err)
}

func publish(ctx context.Context, s *Store, v *Volume) error {
	_, err := s.Publish(ctx, v.VolumeID, nil, noWait())
	return err
}

// hostGateway publishes a volume if need be, and opens it as its agent does. It returns that gateway's report.
func hostGateway(t *testing.T, s *Store, v *Volume) PublicationReport {
	t.Helper()
	offerProxy(t, s, v)
	check(t, publish(t.Context(), s, v))
	route := s.view.publications.Route(v.VolumeID)
	ctx, err := s.EnterHosting(t.Context(), Hosting{VolumeID: v.VolumeID, EntryID: route.EntryID})
	check(t, err)
	r := OpenLogRequest{Log: v.Log.LogID, Takeover: true}
	onHost(publications.HostOfAgent(route.DaemonID), route.EntryID, false)(&r)
	a, err := s.OpenLog(ctx, r)
	check(t, err)
	return PublicationReport{DaemonID: route.DaemonID, EntryID: route.EntryID, Gateway: HostedGateway{Epoch: a.Epoch, Address: "127.0.0.1:1"}}
}

func reportHosted(ctx context.Context, s *Store, v *Volume, r PublicationReport) error {
	_, err := s.ReportPublication(ctx, v.VolumeID, r, nil)
	return err
}

func TestPublishedVolumeIsLeftToItsAgent(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	ctx, v := t.Context(), idleWithSnapshot(t, s)
	check(t, answered(publish(ctx, s, v), ErrConflict)) // no proxy
	r := hostGateway(t, s, v)
	check(t, s.SetLogOwner(ctx, v.Log.LogID, Ownership{Groups: []string{"a"}}, 0))
	regrouped := s.SetLogOwner(ctx, v.Log.LogID, Ownership{Groups: []string{"b"}}, 0)
	expire(t, s, schema.PrefixWriters+v.Log.LogID) // between two gateways
	_, listed := s.ListHost(ctx, v.Name, hostReq(HostTakeover, "h1"))
	for what, err := range map[string]error{
		"takeover":        listed,
		"other groups":    regrouped,
		"release":         s.ReleaseHost(ctx, v.Name, r.EntryID),
		"another gateway": openOn(ctx, s, v, onHost("h1", r.EntryID, false)),
		"rewrite": openOn(ctx, s, v, func(r *OpenLogRequest) {
			r.Volume, r.Name, r.KeepsClones, r.Rewrites = true, view.CommandName, true, true
		}),
		"rollback":   posted(s.CreateJob(ctx, jobReq("rollback", v))),
		"rename":     s.RenameVolume(ctx, v.Name, "other"),
		"block size": s.SetBlockSize(ctx, v.Name, 512),
		"delete":     s.DeleteVolume(ctx, v.Name, 0, false),
	} {
		if err == nil || !strings.Contains(err.Error(), records.PublishedText(v.Name)) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// An agent announces its proxy a moment after it has registered.
func TestPublicationWaitsForAgentsThatHaveJustStarted(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	v, published := makeVolume(t, s), make(chan error, 1)
	publish := func(wait <-chan struct{}) {
		_, err := s.Publish(t.Context(), v.VolumeID, nil, wait)
		published <- err
	}
	giveUp := make(chan struct{})
	go publish(giveUp)
	select {
	case err := <-published:
		t.Fatalf("before the first proxy: %v", err)
	case giveUp <- struct{}{}: // only a call that waits receives it
	}
	if err := <-published; err == nil {
		t.Fatal("the volume is published without a proxy")
	}

	wait, stop := context.WithCancel(t.Context())
	defer stop()
	go publish(wait.Done())
	offerProxy(t, s, v)
	await.Until(t, "the volume is published", func() bool {
		return s.view.publications.Route(v.VolumeID).EntryID != ""
	})
	stop()
	check(t, <-published)
}

// A gateway may reach a restored etcd before a daemon has shown that it was restored. The gateway must not exit then.
func TestGatewayOfAnEpochThatEtcdHasForgottenWaits(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	v := makeVolume(t, s)
	r := hostGateway(t, s, v)
	r.EntryID = uuid.NewString()
	check(t, answered(reportHosted(t.Context(), s, v, r), ErrOtherHost))
	r.Gateway.Epoch++
	check(t, answered(reportHosted(t.Context(), s, v, r), ErrConflict))
}

func TestEvictionNeedsThePresentWriter(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	ctx, v := t.Context(), makeVolume(t, s)
	former, present := hostGateway(t, s, v), hostGateway(t, s, v)
	_, err := s.ChangeClient(ctx, v.Name, ClientChange{Action: roster.Evict, Client: "h1"}, noWait())
	former.Clients = &Clients{Roster: roster.Roster{Number: 1}}
	check(t, errors.Join(answered(err, ErrGatewaySilent), answered(reportHosted(ctx, s, v, former), ErrOtherHost)))

	present.Change = &ClientChange{Action: roster.Enter, Client: "h2"} // for an older roster
	orders, err := s.ReportPublication(ctx, v.Name, present, nil)
	check(t, err)
	check(t, equal("clients", fmt.Sprint(orders.Roster.Clients), "[{h1 evicted}]"))

	present.Exited = true
	check(t, errors.Join(answered(s.Unpublish(ctx, v.Name, false, noWait()), ErrGatewaySilent), reportHosted(ctx, s, v, present)))
	_, err = s.ListHost(ctx, v.Name, hostReq(HostTakeover, "h1"))
	rec, _ := recordIn[schema.HostsRecord](t, s, schema.PrefixHosts+v.VolumeID)
	check(t, errors.Join(answered(err, ErrOtherHost), equal("schema", rec.V, schema.Version), hasHosts(t, s, v, "")))
}

// The gateway has outlasted a rollback of etcd that nothing has shown, and has a roster of the lost history.
func TestRosterOfALostHistoryConfirmsNoEviction(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	ctx, evict := t.Context(), ClientChange{Action: roster.Evict, Client: "h1"}
	for _, lost := range []int64{1, 3} {
		v := makeVolume(t, s)
		r := hostGateway(t, s, v)
		_, err := s.ChangeClient(ctx, v.Name, evict, noWait())
		check(t, answered(err, ErrGatewaySilent))

		r.Clients = &Clients{Roster: roster.Roster{Number: lost}}
		r.Clients.Clients = []roster.Client{{Name: "h1", State: roster.Writer}}
		orders, err := s.ReportPublication(ctx, v.Name, r, nil)
		check(t, err)
		_, err = s.ChangeClient(ctx, v.Name, evict, noWait())
		check(t, answered(err, ErrGatewaySilent), equal("the gateway obeys", orders.Roster.Number > lost, true))

		orders, err = s.ReportPublication(ctx, v.Name, r, nil)
		check(t, err)
		r.Clients.Roster = orders.Roster
		check(t, reportHosted(ctx, s, v, r))
		rec, _ := recordIn[schema.HostsRecord](t, s, schema.PrefixHosts+v.VolumeID)
		check(t, equal("confirmed roster", rec.Publication.Confirmed, rec.Roster.Number))
	}
}

func tellingsOfPublications() []telling {
	type acts = func(context.Context) error
	return []telling{
		{kind: JournalVolumePublication, stage: func(t *testing.T, s *Store) (acts, string) {
			v := makeVolume(t, s)
			offerProxy(t, s, v)
			return func(ctx context.Context) error { return publish(ctx, s, v) }, v.Name
		}},
		{kind: JournalVolumeClient, stage: func(t *testing.T, s *Store) (acts, string) {
			v := makeVolume(t, s)
			offerProxy(t, s, v)
			check(t, publish(t.Context(), s, v))
			return func(ctx context.Context) error {
				_, err := s.ChangeClient(ctx, v.Name, ClientChange{Action: roster.Evict, Client: "h1"}, noWait())
				return answered(err, ErrGatewaySilent)
			}, v.Name
		}},
	}
}

func publicationRaces() []race {
	one := func(name, guard string, want error, stage func(x *jobScene) (other func() error)) race {
		return jobRace("change publication", name, guard, func(x *jobScene) error {
			offerProxy(x.T, x.s, x.v)
			x.p.at, x.p.before = schema.TableHosts, stage(x)
			return answered(publish(x.p.in(x.Context()), x.edge, x.v), want)
		})
	}
	return []race{
		one("pinned to a host", schema.TableHosts, ErrOtherHost, func(x *jobScene) func() error {
			pin := hostReq(HostEnter, "h1")
			pin.Pin = true
			return func() error { _, err := x.s.ListHost(x.Context(), x.v.Name, pin); return err }
		}),
		one("a gateway gets its lease back", schema.TableWriters, ErrLogInUse, func(x *jobScene) func() error {
			w := x.lostWriter(asGateway)
			return func() error { return renewing(x.Context(), x.s, w) }
		}),
		one("locked by a job", schema.TableJobQueues, ErrLogInUse, func(x *jobScene) func() error {
			return func() error { x.job("rollback"); return nil }
		}),
		one("being deleted", schema.TableVolumes, ErrConflict, func(x *jobScene) func() error {
			return func() error { return x.s.DeleteVolume(x.Context(), x.v.Name, 0, false) }
		}),
		jobRace("change publication", "another writer before a report", schema.TableLogs, func(x *jobScene) error {
			r := hostGateway(x.T, x.s, x.v)
			expire(x.T, x.s, schema.PrefixWriters+x.v.Log.LogID)
			await.Until(x.T, "the agent is known", func() bool {
				return x.edge.view.publications.Route(x.v.VolumeID).EntryID != ""
			})
			x.p.at, x.p.before = schema.TableHosts, func() error {
				return openOn(x.Context(), x.s, x.v, func(r *OpenLogRequest) { r.Recovering = true })
			}
			return answered(reportHosted(x.p.in(x.Context()), x.edge, x.v, r), ErrOtherHost)
		}),
		jobRace("SetLogOwner", "mapped between two gateways", schema.TableHosts, func(x *jobScene) error {
			ctx, log := x.Context(), x.v.Log.LogID
			check(x.T, x.s.SetLogOwner(ctx, log, Ownership{Groups: []string{"a"}}, 0))
			hostGateway(x.T, x.s, x.v)
			expire(x.T, x.s, schema.PrefixWriters+log)
			x.p.at, x.p.before = schema.TableLogs, func() error {
				rec, e := recordIn[schema.HostsRecord](x.T, x.s, schema.PrefixHosts+x.v.VolumeID)
				rec.Roster.Mappings = []roster.Mapping{{Client: "h1", ID: uuid.NewString()}}
				return handed(x.s.client.Do(ctx, txn.Put(e.Key, *rec)))
			}
			return answered(x.edge.SetLogOwner(x.p.in(ctx), log, Ownership{Groups: []string{"b"}}, 0), ErrConflict)
		}),
		jobRace("DeleteVolume", "published meanwhile", schema.TableVolumes, func(x *jobScene) error {
			offerProxy(x.T, x.s, x.v)
			x.p.at, x.p.before = schema.TableVolumes, func() error { return publish(x.Context(), x.s, x.v) }
			return answered(x.edge.DeleteVolume(x.p.in(x.Context()), x.v.Name, 0, false), ErrConflict)
		}),
	}
}

func lostOfPublications() []lostAnswer {
	return []lostAnswer{{action: "change publication", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
		v := makeVolume(t, s)
		offerProxy(t, s, v)
		return func(ctx context.Context, s *Store) (any, error) { return nil, publish(ctx, s, v) }, func() error {
			return hasHosts(t, s, v, publications.HostOfAgent(v.Log.Replicas[0].DaemonID))
		}
	}}}
}

// An agent stays with a server that answers. It would miss each growth, so Linux would not use its paths any more.
func TestServerWithoutEtcdConfirmsNoRoutes(t *testing.T) {
	if testing.Short() {
		t.Skip("waits until the view is too old")
	}
	t.Parallel()
	e := own(t, t.TempDir())
	x, err := Dial(t.Context(), []string{e.Endpoint()}, DialOptions{Logger: quiet()})
	check(t, err)
	t.Cleanup(func() { x.Close() })
	s, err := New(x.Client, Options{Lease: x.Lease, MaxLag: 3 * time.Second, Logger: quiet()})
	check(t, err)
	t.Cleanup(runOnly(t, s.Run))
	await.Until(t, "the store is ready", func() bool { return s.Ready() == nil })
	id := daemon(t, s).DaemonID
	ended, end := context.WithCancel(t.Context())
	end()
	announce := func(known string) (string, error) {
		version, _, err := s.AnnounceProxy(t.Context(), ended, id, Proxy{Address: "127.0.0.1:10809"}, known)
		return version, err
	}
	await.Until(t, "the proxy is recorded", func() bool {
		_, err := announce("")
		return err == nil && s.View().Proxies() == 1
	})

	check(t, e.Close())
	await.Until(t, "the view is too old", func() bool { return s.Ready() != nil })
	version, err := announce("")
	if err != nil {
		t.Errorf("an agent without any routes gets none: %v", err)
	}
	if _, err := announce(version); !errors.Is(err, ErrUnavailable) {
		t.Errorf("an agent with these routes gets %v, want that it has to ask another server", err)
	}
}
