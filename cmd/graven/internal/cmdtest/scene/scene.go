package scene

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/controlplane"
	"github.com/gravenio/graven/volume/gateway/control"
)

// Scene is a control plane whose daemons and gateways the test plays.
type Scene struct {
	*testing.T
	Etcd     *store.Embedded
	Store    *store.Store
	API      string
	daemons  map[string]*store.RegisterRequest
	Gateways map[string]store.WriterRef
	// StoreURL is the store of new volumes. Set it to a folder before a command opens the store.
	StoreURL string
}

// New registers the daemons d1, d2, … on the hosts h1, h2, …, three in a rack.
func New(t *testing.T, daemons int, o store.Options) *Scene {
	t.Helper()
	o.DaemonTTL, o.WriterTTL, o.RecoverAfter, o.GatherOutages = time.Hour, time.Hour, time.Hour, time.Millisecond
	p := controlplane.Start(t, controlplane.Options{Store: o, Server: server.Options{Version: "1.0"}})
	s := &Scene{T: t, Etcd: p.Etcd, Store: p.Store, API: p.URL, daemons: map[string]*store.RegisterRequest{}, Gateways: map[string]store.WriterRef{}}
	s.StoreURL = "s3://volumes"
	for n := 1; n <= daemons; n++ {
		id := fmt.Sprint("d", n)
		s.daemons[id] = &store.RegisterRequest{
			DaemonID: id, PoolID: uuid.NewString(), Addresses: store.Addresses{TCPAddr: "127.0.0.1", TCPPort: 7000 + n}, Capacity: 4 << 30, Free: 4 << 30,
			Media: "file", Transports: []string{"tcp"}, Labels: map[string]string{"host": fmt.Sprint("h", n), "rack": fmt.Sprint("r", (n+2)/3)},
		}
		s.Register(id)
	}
	return s
}

// Must fails the test for an error.
func (s *Scene) Must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// Register starts the next incarnation of a daemon, with an empty pool.
func (s *Scene) Register(id string) {
	s.Helper()
	s.daemons[id].Incarnation++
	_, err := s.Store.Register(s.Context(), *s.daemons[id])
	s.Must(err)
}

// Open opens a log as a writer does, and registers all its replicas.
func (s *Scene) Open(r store.OpenLogRequest) store.WriterRef {
	s.Helper()
	a, err := s.Store.OpenLog(s.Context(), r)
	s.Must(err)
	set := store.SetReplicasRequest{Log: a.LogID, Epoch: a.Epoch, Nonce: a.Nonce, SetVersion: a.SetVersion}
	for _, r := range a.Replicas {
		set.Present = append(set.Present, r.ReplicaID)
	}
	_, err = s.Store.SetReplicas(s.Context(), set)
	s.Must(err)
	return store.WriterRef{Log: a.LogID, WriterID: a.WriterID, Epoch: a.Epoch}
}

// Volumes creates volumes with their logs on some daemons, and serves them on a host.
func (s *Scene) Volumes(names, daemons, host string) {
	s.Helper()
	for name := range strings.FieldsSeq(names) {
		v, err := s.Store.CreateVolume(s.Context(), store.CreateVolumeRequest{
			Name: name, SizeBytes: 10 << 30, Stores: []store.VolumeStore{{StoreID: uuid.NewString(), URL: s.StoreURL}},
			Log: store.CreateLogRequest{Daemons: strings.Fields(daemons), AckQuorum: 2, CapacityBytes: store.MinVolumeLog},
		})
		s.Must(err)
		entry := uuid.NewString()
		_, err = s.Store.ListHost(s.Context(), name, store.ListHostRequest{Action: store.HostEnter, EntryID: entry, Host: host})
		s.Must(err)
		s.Gateways[name] = s.Open(store.OpenLogRequest{Log: v.Log.LogID, Volume: true, Name: control.GatewayName, Host: host, HostEntry: entry})
	}
}

// Report sends a report from the gateways of volumes, whose names are separated by spaces.
func (s *Scene) Report(names string, r store.VolumeReport) {
	s.Helper()
	for name := range strings.FieldsSeq(names) {
		s.Must(s.Store.ReportVolume(s.Context(), name, s.Gateways[name], r))
	}
}

// Kill ends the leases of daemons, or of volumes' gateways.
func (s *Scene) Kill(names string) {
	s.Helper()
	for name := range strings.FieldsSeq(names) {
		key := "/graven/live/" + name
		if w, ok := s.Gateways[name]; ok {
			key = "/graven/writers/" + w.Log
		}
		rsp, err := s.Etcd.Client.Delete(s.Context(), key)
		s.Must(err)
		s.Must(s.Store.View().WaitRevision(s.Context(), rsp.Header.Revision))
	}
}

// Command runs a command, and returns both outputs and the exit status as text.
func (s *Scene) Command(run func(context.Context, []string, ui.Streams) int, args ...string) string {
	var out bytes.Buffer
	status := run(s.Context(), append(args, "--api", s.API), ui.Streams{Out: &out, Err: &out})
	return fmt.Sprintf("%sexit status %d\n", &out, status)
}
