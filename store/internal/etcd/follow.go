package etcd

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// newFollowing returns a client that replaces its endpoints by those of etcd's voting members at
// this interval, or never if it is zero.
func newFollowing(config clientv3.Config, every time.Duration) (*clientv3.Client, error) {
	fixed, err := clientv3.New(config)
	if err != nil || every == 0 {
		return fixed, err
	}
	config.AutoSyncInterval = every
	client, err := clientv3.New(config)
	if err != nil {
		_ = fixed.Close()
		return nil, err
	}
	client.Maintenance = memberCalls{Maintenance: client.Maintenance, fixed: fixed}
	context.AfterFunc(client.Ctx(), func() { _ = fixed.Close() })
	return client, nil
}

// memberCalls sends the calls that name a member through a client whose endpoints never change.
// Each such call opens a connection, for which etcd's client (3.7.3) reads its endpoints without
// their lock. The fixed client never connects to its own endpoints.
type memberCalls struct {
	clientv3.Maintenance
	fixed clientv3.Maintenance
}

// Status implements clientv3.Maintenance.
func (m memberCalls) Status(ctx context.Context, endpoint string) (*clientv3.StatusResponse, error) {
	return m.fixed.Status(ctx, endpoint)
}

// HashKV implements clientv3.Maintenance.
func (m memberCalls) HashKV(ctx context.Context, endpoint string, rev int64) (*clientv3.HashKVResponse, error) {
	return m.fixed.HashKV(ctx, endpoint, rev)
}

// Defragment implements clientv3.Maintenance.
func (m memberCalls) Defragment(ctx context.Context, endpoint string) (*clientv3.DefragmentResponse, error) {
	return m.fixed.Defragment(ctx, endpoint)
}
