package store

import (
	"context"
	"errors"
)

// Dial connects to etcd and checks that it responds. Otherwise the error wraps ErrUnavailable and
// names the endpoints. It is ErrInvalid if a member is older than OldestEtcd.
func Dial(ctx context.Context, endpoints []string, o DialOptions) (*External, error) {
	x, err := dial(ctx, endpoints, keyCluster, o)
	if e, ok := errors.AsType[*endpointError](err); ok {
		return nil, &InvalidError{Field: "etcd-endpoints", Rule: e.Rule}
	}
	return x, err
}

// etcdOptions returns the options of the store's etcd client.
func (o *Options) etcdOptions() clientOptions {
	return clientOptions{Lease: o.Lease, CallTimeout: o.CallTimeout, UniquePrefix: prefixEvents, Logger: o.Logger}
}
