package store

import (
	"errors"
	"fmt"
	"testing"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/test/await"
)

func evictClient(t *testing.T, s *Store, v *Volume, client string) {
	t.Helper()
	_, err := s.ChangeClient(t.Context(), v.Name, ClientChange{Action: roster.Evict, Client: client}, noWait())
	check(t, answered(err, ErrGatewaySilent))
	check(t, s.View().WaitRevision(t.Context(), etcdRevision(t, s)))
}

func beatWith(t *testing.T, s *Store, d RegisterRequest) (*HeartbeatAnswer, error) {
	return s.Heartbeat(t.Context(),
		HeartbeatRequest{DaemonID: d.DaemonID, Incarnation: d.Incarnation, Free: d.Free, Mark: d.Mark})
}

// In a quiet cluster, the start of the servers takes a rolled back etcd past the daemons' revisions. Unless the
// rollback is detected, the next gateway admits a client that has been evicted.
func TestADaemonKnowsThatEtcdHasLostAnEviction(t *testing.T) {
	t.Parallel()
	type witness func(t *testing.T, s *Store, d RegisterRequest, v *Volume)
	for name, comes := range map[string]witness{
		"registering": func(t *testing.T, s *Store, d RegisterRequest, _ *Volume) {
			_, err := s.Register(t.Context(), d)
			check(t, err)
		},
		"renewing": func(t *testing.T, s *Store, d RegisterRequest, _ *Volume) {
			_, err := beatWith(t, s, d)
			check(t, answered(err, ErrLeaseExpired))
		},
		"starting a gateway": func(t *testing.T, s *Store, d RegisterRequest, v *Volume) {
			route := s.view.publications.Route(v.VolumeID)
			report := PublicationReport{DaemonID: route.DaemonID, EntryID: route.EntryID, Mark: d.Mark}
			_ = reportHosted(t.Context(), s, v, report) // the generation decides
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRestartable(t)
			s, stop := r.until()
			d, v := daemon(t, s), makeVolume(t, s)
			hostGateway(t, s, v)
			evictClient(t, s, v, "h0")
			yesterday := r.copied()
			await.Until(t, "the server is back", func() bool { return s.Ready() == nil })
			evictClient(t, s, v, "h1")
			a, err := beatWith(t, s, d)
			check(t, err)
			d.Mark = a.Mark
			_, err = beatWith(t, s, d)
			check(t, errors.Join(err, equal("generation before the rollback", recordedCluster(t, s).Generation, 0)))

			stop()
			r.stop()
			r.putBack(yesterday)
			s = r.through()
			for etcdRevision(t, s) <= d.Mark.Revision {
				_, err := s.client.Put(t.Context(), "/test", "")
				check(t, err)
			}
			comes(t, s, d, v)
			check(t, equal("generation", recordedCluster(t, s).Generation, 1))

			// The mark is spent, and the next one has nothing of the lost history.
			await.Until(t, "the server is back", func() bool { return s.Ready() == nil })
			for range 2 {
				a, err := s.Register(t.Context(), d)
				check(t, err)
				d.Mark = a.Mark
			}
			check(t, equal("generation in the end", recordedCluster(t, s).Generation, 1))
		})
	}
}

// Otherwise a faulty daemon could start generations.
func TestAChangeOfClientsInAMarkIsSigned(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	d, v := daemon(t, s), makeVolume(t, s)
	hostGateway(t, s, v)
	evictClient(t, s, v, "h1")
	d.Mark = s.rollback.Watermark()
	d.Mark.RosterProof = fmt.Sprintf("%.48s%016x", d.Mark.RosterProof, d.Mark.Revision+1)

	_, err := beatWith(t, s, d)
	check(t, errors.Join(err, equal("generation", recordedCluster(t, s).Generation, 0)))
}

// A stored watermark may have only the first proof.
func TestFirstProofIgnoresTheRoster(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	v := makeVolume(t, s)
	hostGateway(t, s, v)
	evictClient(t, s, v, "h1")
	m := s.rollback.Watermark()
	check(t, errors.Join(equal("proof", m.Proof, marked(s, m.Life, m.Revision).Proof),
		equal("names the change of clients", m.RosterProof != "", true)))
}
