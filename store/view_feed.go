package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

const (
	// pageSize is the number of keys in one read of the snapshot.
	pageSize = 1000
	// probeEvery is how often the view's revision is compared with etcd's.
	probeEvery = time.Second
	// stallAfter is how long a watch may deliver nothing while etcd's revision grows.
	stallAfter = 2 * time.Second
)

// feedView fills the view from a snapshot and then follows etcd's watch. It starts again after
// errors, until ctx ends.
func (s *Store) feedView(ctx context.Context) error {
	for pauses := etcd.Backoff(); ; {
		ended := s.view.core.End()
		rev, err := s.fillView(ctx, ended)
		if err == nil {
			pauses.Reset()
			err = s.followEtcd(ctx, rev+1, ended)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		s.view.core.SetLastError(err)
		s.log.Warn("the view lost its connection to etcd and will be rebuilt", "error", err)
		if err := wait.Sleep(ctx, pauses.NextBackOff()); err != nil {
			return err
		}
	}
}

// fillView reads all keys at one revision and replaces the view's tables.
func (s *Store) fillView(ctx context.Context, ended <-chan struct{}) (int64, error) {
	t, now := newTables(), time.Now()
	t.copies.FullPercent = s.opts.FullPercent
	start, end := schema.Prefix, clientv3.GetPrefixRangeEnd(schema.Prefix)
	var rev int64
	for more := true; more; {
		resp, err := s.page(ctx, start, end, rev)
		if err != nil {
			return 0, fmt.Errorf("read snapshot: %w", err)
		}
		if rev == 0 {
			rev = resp.Header.Revision
		}
		for _, kv := range resp.Kvs {
			if err := t.set(etcd.EntryOf(kv), now); err != nil {
				return 0, err
			}
			start = string(kv.Key) + "\x00"
		}
		more = resp.More
	}
	if !s.view.replace(t, rev, ended) {
		return 0, txn.ErrRolledBack
	}
	return rev, nil
}

func (s *Store) page(ctx context.Context, start, end string, rev int64) (*clientv3.GetResponse, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	return s.etcd.Get(ctx, start, clientv3.WithRange(end), clientv3.WithRev(rev),
		clientv3.WithLimit(pageSize), clientv3.WithSort(clientv3.SortByKey, clientv3.SortAscend))
}

// replace replaces the view's tables, unless etcd was rolled back or replaced since they were read.
func (v *View) replace(t *tables, rev int64, ended <-chan struct{}) bool {
	v.core.Lock()
	defer v.core.Unlock()
	if !v.core.Restart(rev, ended) {
		return false
	}
	t.inherit(v.t)
	v.show(t)
	v.noteGrowth()
	return true
}

// errStalled says that the watch delivers nothing although etcd's revision has grown.
var errStalled = errors.New("the watch has stopped")

// followEtcd applies the watch's events to the view, until the watch fails or etcd is rolled back.
// A watch that has stalled, for example because its member is partitioned, is restarted where it
// stopped.
func (s *Store) followEtcd(ctx context.Context, from int64, ended <-chan struct{}) error {
	for watch := 1; ; watch++ {
		// With other metadata the client opens another stream, and so uses another member.
		err := s.follow(metadata.AppendToOutgoingContext(ctx, "graven-watch", strconv.Itoa(watch)), from, ended)
		if !errors.Is(err, errStalled) {
			return err
		}
		from = s.view.Revision() + 1
		s.log.Info("the view's watch of etcd has stopped and is restarted", "revision", from)
	}
}

// follow runs one watch.
func (s *Store) follow(ctx context.Context, from int64, ended <-chan struct{}) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	wg.Go(func() { s.requestProgress(ctx) })
	wg.Go(func() {
		select {
		case <-ended:
			cancel(txn.ErrRolledBack)
		case <-s.view.stalled:
			cancel(errStalled)
		case <-ctx.Done():
		}
	})
	for resp := range s.client.Watch(ctx, schema.Prefix, clientv3.WithPrefix(),
		clientv3.WithRev(from), clientv3.WithFragment()) {
		if ctx.Err() != nil {
			break
		}
		if err := resp.Err(); err != nil {
			return fmt.Errorf("watch: %w", err)
		}
		// A member that lags may repeat events that the view already has.
		resp.Events = slices.DeleteFunc(resp.Events, func(ev *clientv3.Event) bool { return ev.Kv.ModRevision < from })
		if err := s.view.apply(&resp); err != nil {
			return err
		}
	}
	if err := context.Cause(ctx); err != nil {
		return err
	}
	return errors.New("watch ended")
}

// apply updates the view with a watch response.
func (v *View) apply(resp *clientv3.WatchResponse) error {
	v.core.Lock()
	defer v.core.Unlock()
	if resp.IsProgressNotify() {
		v.core.Advance(resp.Header.Revision)
		return nil
	}
	now := time.Now()
	for _, ev := range resp.Events {
		if ev.Type == mvccpb.DELETE {
			v.t.remove(string(ev.Kv.Key), now)
			continue
		}
		if err := v.t.set(etcd.EntryOf(ev.Kv), now); err != nil {
			return err
		}
	}
	v.noteGrowth()
	if n := len(resp.Events); n > 0 {
		v.core.Changed = resp.Events[n-1].Kv.ModRevision
		v.core.Advance(v.core.Changed)
	}
	return nil
}

// requestProgress asks etcd for the watch's progress while a call waits for a revision: changes of
// other programs' keys increase the revision without an event.
func (s *Store) requestProgress(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.view.core.ProgressWanted:
		}
		// Usually an event arrives first, so wait a moment.
		if wait.Sleep(ctx, 5*time.Millisecond) != nil {
			return
		}
		if !s.view.core.Behind() {
			continue
		}
		if err := s.client.RequestProgress(ctx); err != nil && ctx.Err() == nil {
			s.log.Debug("etcd refused a progress request", "error", err)
		}
	}
}

// probeView regularly compares the view's revision with etcd's, to detect a watch that has stopped
// without an error.
func (s *Store) probeView(ctx context.Context) error {
	t := time.NewTicker(probeEvery)
	defer t.Stop()
	for {
		s.probe(ctx)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.C:
		}
	}
}

func (s *Store) probe(ctx context.Context) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	then := time.Now()
	at, err := s.db.Load(ctx)
	if err != nil {
		return // the view's lag shows it
	}
	rev, shown := at.Revision, s.view.Revision()
	ctx, cancelWait := context.WithTimeout(ctx, stallAfter)
	defer cancelWait()
	switch err := s.view.WaitRevision(ctx, rev); {
	case err == nil:
		s.view.core.NoteCurrent(rev, then)
	case errors.Is(err, context.DeadlineExceeded) && s.view.Revision() == shown:
		s.view.stall()
	}
}
