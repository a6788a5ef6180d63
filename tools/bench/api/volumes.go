package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// renewedLease is the lease of simulated daemons that renew it.
const renewedLease = time.Minute

// keepLeases renews the lease of each registered daemon three times within its term, until ctx ends.
func (b *apiBench) keepLeases(ctx context.Context) {
	var clients sync.WaitGroup
	for first := range renewers {
		clients.Go(func() {
			turn := time.NewTicker(renewedLease / 3 / time.Duration(1+b.Daemons/renewers))
			defer turn.Stop()
			for i := first; ; i += renewers {
				select {
				case <-turn.C:
				case <-ctx.Done():
					return
				}
				if i >= b.Daemons {
					i = first
				}
				if int64(i) < b.registered.Load() {
					_ = b.heartbeat(ctx, i) // a lost lease is counted at the end
				}
			}
		})
	}
	clients.Wait()
}

// renewers is how many heartbeats can be in flight.
const renewers = 128

// addVolumes gives each daemon a store disk, and creates the volumes there.
func (b *apiBench) addVolumes(ctx context.Context) error {
	if b.Volumes == 0 {
		return nil
	}
	fmt.Fprintf(os.Stderr, "creating %d volumes\n", b.Volumes)
	if err := b.all(ctx, "report a disk", b.Daemons, b.reportDisk); err != nil {
		return err
	}
	return b.all(ctx, "create a volume", b.Volumes, b.createVolume)
}

func (b *apiBench) reportDisk(ctx context.Context, i int) error {
	rsp, err := b.api.ReportStoreWithResponse(ctx, daemonID(i), openapi.ReportStoreRequest{
		ClientLevel: release.ClientLevel,
		Incarnation: 1, DiskID: uuid.NewString(), Address: "127.0.0.1:1", SizeBytes: 8 << 40, FreeBytes: 8 << 40, Copies: []openapi.StoredCopy{},
	})
	return answered(rsp, err)
}

func (b *apiBench) createVolume(ctx context.Context, i int) error {
	rsp, err := b.api.CreateVolumeWithResponse(ctx, nil, openapi.CreateVolumeRequest{
		Name: fmt.Sprintf("v%06d", i), SizeBytes: 1 << 40, Replicas: 3, LogCapacityBytes: 64 << 20, Stores: []openapi.VolumeStore{{StoreID: uuid.NewString(), URL: store.ClusterStore}},
	})
	return answered(rsp, err)
}

// takeStock adds the lost leases and the size of etcd's database to the result.
func (b *apiBench) takeStock(ctx context.Context, st *store.Store, etcd *store.Embedded) error {
	all, _ := st.View().Daemons()
	for i := range all {
		if all[i].State == store.DaemonDown {
			b.result.LostLeases++
		}
	}
	status, err := etcd.Client.Status(ctx, append(etcd.Client.Endpoints(), "")[0]) // a client in the same process has no endpoint
	if err == nil {
		b.result.EtcdBytes = status.DbSize
	}
	return err
}
