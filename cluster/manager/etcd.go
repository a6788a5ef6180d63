package manager

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/files/smallfile"
)

// readyAnyway is when a member without a majority counts as started, so that it holds up neither a boot nor an upgrade.
const readyAnyway = 10 * time.Second

// RunEtcd runs a member of etcd with etcd's own configuration file, until ctx ends.
func RunEtcd(ctx context.Context, file string, ready func()) error {
	if _, err := smallfile.Read(file, smallfile.MaxText); err != nil { // etcd would read a file of any size
		return err
	}
	config, err := embed.ConfigFromFile(file)
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	// Members reach each other directly, as their managers do. etcd has no setting for that.
	if err := os.Setenv("NO_PROXY", "*"); err != nil {
		return err
	}
	// etcd's other checks blame a healthy member if the leader, or any peer of a starting member, is corrupt.
	if gates, ok := config.ServerFeatureGate.(interface{ Set(string) error }); ok {
		if err := gates.Set("CompactHashCheck=true"); err != nil {
			return err
		}
	}
	config.GRPCAdditionalServerOptions = []grpc.ServerOption{grpc.ChainUnaryInterceptor(statusAfterRemoval)}
	forgetStarts := machine.CountEtcdStart(config.Dir)
	etcd, err := embed.StartEtcd(config)
	if _, isNetwork := errors.AsType[*net.OpError](err); isNetwork {
		forgetStarts()
	}
	if err != nil {
		return fmt.Errorf("start etcd: %w", err)
	}
	defer etcd.Close()
	started, late := etcd.Server.ReadyNotify(), time.After(readyAnyway)
	for {
		select {
		case <-started:
		case <-late:
		case err := <-etcd.Err():
			return fmt.Errorf("etcd has failed: %w", err)
		case <-etcd.Server.StopNotify():
			return errors.New("etcd has stopped: the member was removed from its cluster")
		case <-ctx.Done():
			forgetStarts()
			return nil
		}
		forgetStarts()
		ready()
		started, late = nil, nil
	}
}

// statusAfterRemoval answers with an error where etcd panics: at a request for the status of a removed member.
func statusAfterRemoval(ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (_ any, err error) {
	if info.FullMethod == "/etcdserverpb.Maintenance/Status" {
		defer func() {
			if recover() != nil {
				err = rpctypes.ErrGRPCStopped
			}
		}()
	}
	return next(ctx, request)
}
