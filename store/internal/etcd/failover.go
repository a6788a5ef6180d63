package etcd

import (
	"bytes"
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/wait"
)

// etcd's client sends each request to the next member in turn, and does not repeat transactions. If
// a member is partitioned, its share of the requests would fail. So a request that gets no timely
// response is repeated at the next member.

const (
	// maxSends limits how often a request is sent.
	maxSends = 8
	// readFraction and writeFraction are the fractions of Options.CallTimeout after which a read or
	// a write is first repeated. The time doubles with each repetition, so that a slow etcd is not
	// overloaded.
	readFraction, writeFraction = 20, 10
)

// OnAnyMember sends an idempotent request. If the response is late, it also sends the request to
// the next member. It returns the first response. The other requests may still run then, so the
// caller must not change a variable that request reads.
func OnAnyMember[T any](ctx context.Context, c *Client, request func(context.Context) (T, error)) (T, error) {
	type answer struct {
		value T
		err   error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan answer, maxSends)
	put := func() {
		go func() {
			v, err := pastProxies(c, func() (T, error) { return request(ctx) })
			answers <- answer{v, err}
		}()
	}
	patience := c.firstTimeout(readFraction)
	timer := time.NewTimer(patience)
	defer timer.Stop()
	put()
	for sent, open := 1, 1; ; {
		select {
		case a := <-answers:
			open--
			if a.err == nil || !isMemberUnavailable(a.err) || sent == maxSends && open == 0 {
				return a.value, a.err
			}
			if sent == maxSends || open > 0 {
				continue
			}
			if err := wait.Sleep(ctx, FailoverPause(sent)); err != nil {
				return a.value, a.err
			}
		case <-timer.C:
			if sent == maxSends {
				continue
			}
			patience *= 2
			timer.Reset(patience)
		}
		sent, open = sent+1, open+1
		put()
	}
}

// pastProxies sends a request again at once if a proxy has answered in place of a member. Other requests take turns in
// between, so the next send may meet the same proxy, and maxSends alone would now and then be too few.
func pastProxies[T any](c *Client, request func() (T, error)) (T, error) {
	v, err := request()
	for again := 2 * (len(c.client.Endpoints()) - 1); again > 0 && notEtcd(err); again-- {
		v, err = request()
	}
	return v, err
}

// firstTimeout returns the time after which a request is repeated for the first time. With
// a single endpoint that is the whole timeout.
func (c *Client) firstTimeout(divisor time.Duration) time.Duration {
	if len(c.client.Endpoints()) < 2 {
		return c.opts.CallTimeout
	}
	return c.opts.CallTimeout / divisor
}

// Get reads from any member.
func (c *Client) Get(ctx context.Context, key string, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	op := clientv3.OpGet(key, opts...) // once: options such as WithSort are not safe for concurrent use
	resp, err := OnAnyMember(ctx, c, func(ctx context.Context) (clientv3.OpResponse, error) { return c.client.Do(ctx, op) })
	return resp.Get(), err
}

// GetAll reads keys at one revision, linearizably.
func (c *Client) GetAll(ctx context.Context, keys []string) ([]Entry, *etcdserverpb.ResponseHeader, error) {
	ops := make([]clientv3.Op, len(keys))
	for i, k := range keys {
		ops[i] = clientv3.OpGet(k)
	}
	resp, err := OnAnyMember(ctx, c, func(ctx context.Context) (*clientv3.TxnResponse, error) {
		return c.client.Txn(ctx).Then(ops...).Commit()
	})
	if err != nil {
		return nil, nil, WrapError(ctx, "read etcd", err)
	}
	entries := make([]Entry, len(keys))
	for i, k := range keys {
		entries[i].Key = k
		if kvs := resp.Responses[i].GetResponseRange().Kvs; len(kvs) == 1 {
			entries[i] = EntryOf(kvs[0])
		}
	}
	return entries, resp.Header, nil
}

// FailoverPause grows up to the time that etcd needs to elect a leader.
func FailoverPause(sent int) time.Duration {
	return min(400*time.Millisecond, 10*time.Millisecond<<sent)
}

// isMemberUnavailable reports whether the request may succeed at another member: this member has no
// leader or is unreachable, or a proxy has responded in its place.
func isMemberUnavailable(err error) bool {
	if e, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		return e.Code() == codes.Unavailable
	}
	return status.Code(err) == codes.Unavailable || notEtcd(err)
}

// wasRejected says whether a failed write has certainly not been started by any member.
func wasRejected(err error) bool {
	return errors.Is(err, rpctypes.ErrNoLeader) || errors.Is(err, rpctypes.ErrNotCapable) || notEtcd(err)
}

// notEtcd says whether the server that answered does not know etcd's calls. A proxy or gateway
// answers so, with 404, for a member that it can't find.
func notEtcd(err error) bool { return status.Code(err) == codes.Unimplemented }

// WriteOnce applies a transaction at most once, at any member. If the response is lost, it repeats
// the transaction only if the transaction can't succeed twice, because it changes a key that it
// compares. The repetition finds out whether the first attempt succeeded, unless the keys have
// changed since. revision is that of the change, or 0 if a comparison failed.
func (c *Client) WriteOnce(ctx context.Context, cmps []clientv3.Cmp, ops []clientv3.Op) (resp *clientv3.TxnResponse, revision int64, err error) {
	limit, lost := c.firstTimeout(writeFraction), false
	for try := 1; ; try++ {
		resp, err := pastProxies(c, func() (*clientv3.TxnResponse, error) {
			return c.writeWithin(ctx, limit, cmps, ops, lost)
		})
		switch {
		case err == nil && resp.Succeeded:
			return resp, resp.Header.Revision, nil
		case err == nil && lost:
			revision, certain := writeOutcome(ops, resp, c.opts.UniquePrefix)
			if !certain {
				return nil, 0, errResponseLost
			}
			return resp, revision, nil
		case err == nil:
			return resp, 0, nil
		case try == maxSends || ctx.Err() != nil:
			return nil, 0, err
		case wasRejected(err):
		case !isMemberUnavailable(err) && !errors.Is(err, context.DeadlineExceeded), !isSelfGuarding(cmps, ops):
			return nil, 0, err
		default:
			lost = true
		}
		limit *= 2 // etcd may only be slow
		if wait.Sleep(ctx, FailoverPause(try)) != nil {
			return nil, 0, err
		}
	}
}

// errResponseLost says that a compared key has changed, possibly by this very call.
var errResponseLost = errors.New("the answer to a write was lost, and its keys have changed since")

// writeWithin makes one attempt. If an answer was lost before, it also reads the keys that it would
// write.
func (c *Client) writeWithin(ctx context.Context, limit time.Duration, cmps []clientv3.Cmp, ops []clientv3.Op, lost bool) (*clientv3.TxnResponse, error) {
	if isSelfGuarding(cmps, ops) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	txn := c.client.Txn(ctx).If(cmps...).Then(ops...)
	if lost {
		var look []clientv3.Op
		for _, op := range ops {
			if op.IsPut() {
				look = append(look, clientv3.OpGet(string(op.KeyBytes())))
			}
		}
		txn = txn.Else(look...)
	}
	return txn.Commit()
}

// isSelfGuarding says whether a transaction can't succeed twice: it writes a key that it compares
// to be unchanged or absent.
func isSelfGuarding(cmps []clientv3.Cmp, ops []clientv3.Op) bool {
	for _, c := range cmps {
		pb := c.GetCompare()
		absent := pb.Target == etcdserverpb.Compare_CREATE && pb.GetCreateRevision() == 0
		if pb.Result != etcdserverpb.Compare_EQUAL || pb.Target != etcdserverpb.Compare_MOD && !absent {
			continue
		}
		for _, op := range ops {
			if op.IsPut() && bytes.Equal(op.KeyBytes(), pb.Key) {
				return true
			}
		}
	}
	return false
}

// writeOutcome returns the revision of the transaction, or 0 if etcd has not applied it, given the
// current values of the keys that it writes. A key with the unique prefix makes the result certain.
// Without such a key, the result is certain only if the keys have not changed since.
func writeOutcome(ops []clientv3.Op, resp *clientv3.TxnResponse, uniquePrefix string) (revision int64, certain bool) {
	found := make(map[string]*mvccpb.KeyValue)
	for _, r := range resp.Responses {
		for _, kv := range r.GetResponseRange().GetKvs() {
			found[string(kv.Key)] = kv
		}
	}
	same := true
	for _, op := range ops {
		if !op.IsPut() {
			continue
		}
		kv := found[string(op.KeyBytes())]
		if uniquePrefix != "" && bytes.HasPrefix(op.KeyBytes(), []byte(uniquePrefix)) {
			if kv == nil {
				return 0, true
			}
			return kv.ModRevision, true
		}
		if kv == nil || !bytes.Equal(kv.Value, op.ValueBytes()) || revision != 0 && kv.ModRevision != revision {
			same = false
			continue
		}
		revision = kv.ModRevision
	}
	if !same {
		return 0, false
	}
	return revision, revision > 0
}
