package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// stream sends events to a subscriber until the stream ends. It reads the watch concurrently, to
// detect a subscriber that is too slow: otherwise etcd's client would buffer everything. Events
// that follow from a change are created only when the subscriber reaches that change.
func (s *Store) stream(ctx context.Context, sub *Subscription, after int64, c chan<- Event, ended <-chan struct{}) error {
	ctx, cancel := context.WithCancel(ctx)
	changes := make(chan Event, s.opts.SubscriberBuffer)
	read := make(chan error, 1)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() {
		err := s.pump(ctx, after, changes, ended)
		read <- err
		if errors.Is(err, ErrSlow) {
			sub.end(err)
			close(changes) // deliver the buffered changes, or the subscriber could never pass a large revision
			return
		}
		cancel()
	})
	for {
		select {
		case ev, ok := <-changes:
			if !ok {
				return <-read
			}
			if err := s.sendWithEffects(ctx, &ev, c); err != nil && ctx.Err() == nil {
				return err
			}
		case <-ctx.Done():
			return <-read
		}
	}
}

// pump sends the changes after a revision. If an etcd member hangs or loses the leader, the watch
// is restarted on another member from where it was.
func (s *Store) pump(ctx context.Context, after int64, c chan<- Event, ended <-chan struct{}) error {
	timeout := stallAfter
	for watch := 1; ; watch++ {
		from := after
		// etcd's client opens a stream of its own for each value, on the next member.
		err := s.pumpWatch(metadata.AppendToOutgoingContext(ctx, "graven-watch", fmt.Sprint("events-", watch)), timeout, &after, c, ended)
		switch {
		case errors.Is(err, errStalled) && after == from:
			timeout *= 2 // etcd may only be slow
		case errors.Is(err, errStalled):
			timeout = stallAfter
		case !errors.Is(err, rpctypes.ErrNoLeader):
			return err
		case wait.Sleep(ctx, etcd.FailoverPause(watch)) != nil:
			return context.Cause(ctx)
		}
		s.log.Info("an event stream's watch of etcd has stopped and is restarted", "revision", after+1, "error", err)
	}
}

// pumpWatch runs one watch, and advances after. The watch ends when etcd is rolled back: it would
// wait for future revisions and miss all changes before them.
func (s *Store) pumpWatch(ctx context.Context, timeout time.Duration, after *int64, c chan<- Event, ended <-chan struct{}) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watch := s.client.Watch(clientv3.WithRequireLeader(ctx), schema.Prefix, clientv3.WithPrefix(),
		clientv3.WithRev(*after+1), clientv3.WithFragment(), clientv3.WithPrevKV())
	check := time.NewTicker(timeout)
	defer check.Stop()
	for behind := false; ; {
		var resp clientv3.WatchResponse
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-ended:
			return fmt.Errorf("events: %w: %w", ErrCompacted, txn.ErrRolledBack)
		case <-check.C:
			was := behind
			if behind = s.view.core.LastChange() > *after; was && behind {
				return errStalled
			}
			continue
		case got, ok := <-watch:
			if !ok {
				return fmt.Errorf("events: %w: the watch ended", ErrUnavailable)
			}
			resp, behind = got, false
		}
		if err := resp.Err(); err != nil {
			if errors.Is(err, rpctypes.ErrCompacted) {
				return fmt.Errorf("events: %w: %w", ErrCompacted, err)
			}
			return fmt.Errorf("events: %w: %w", ErrUnavailable, err)
		}
		for _, ev := range collect(resp.Events) {
			select {
			case c <- ev:
			default:
				return ErrSlow
			}
		}
		if n := len(resp.Events); n > 0 {
			*after = resp.Events[n-1].Kv.ModRevision
		}
	}
}

// subject is the object of an event.
type subject struct {
	kind EventKind
	id   string
	on   string
}

// collect returns one event for each object that changed in a revision, and one for each new
// journal entry.
func collect(changes []*clientv3.Event) []Event {
	var events []Event
	seen := make(map[subject]int) // its index in events
	for _, ch := range changes {
		rev := ch.Kv.ModRevision
		if n := len(events); n > 0 && events[n-1].Revision != rev {
			clear(seen)
		}
		sub := subjectOf(string(ch.Kv.Key))
		var journal *JournalEntry
		if sub.kind == EventJournal {
			journal = written(ch)
		}
		if sub.kind == "" || sub.kind == EventJournal && journal == nil {
			continue
		}
		at, again := seen[sub]
		if !again {
			at, seen[sub] = len(events), len(events)
			if n := len(events); n > 0 && events[n-1].Revision == rev {
				events[n-1].Resume = rev - 1
			}
			events = append(events, Event{Revision: rev, Resume: rev, Kind: sub.kind, ID: sub.id, on: sub.on, Journal: journal})
		}
		events[at].availability.take(ch)
	}
	return events
}

// written returns the journal entry, or nil if it was deleted. Entries with another schema version
// are skipped, so that the stream continues.
func written(ch *clientv3.Event) *JournalEntry {
	if ch.Type != clientv3.EventTypePut {
		return nil
	}
	rec, err := schema.Decode[schema.JournalRecord](string(ch.Kv.Key), ch.Kv.Value)
	if err != nil {
		return nil
	}
	_, rec.EntryID = schema.SplitKey(string(ch.Kv.Key))
	rec.Revision = ch.Kv.ModRevision
	return &rec.JournalEntry
}

func subjectOf(key string) subject {
	switch table, id := schema.SplitKey(key); table {
	case schema.TableDaemons, schema.TableLive, schema.TableSpace, schema.TableMaintenance, schema.TableDisks, schema.TableDiskChanges:
		return subject{kind: EventDaemon, id: copies.DaemonOfDisk(id)}
	case schema.TableLogs, schema.TableWriters:
		return subject{kind: EventLog, id: id}
	case schema.TableVolumes, schema.TableVolumeReports, schema.TableSnapshots, schema.TableSnapshotChanges, schema.TableCopies, schema.TableHosts,
		schema.TableLimits, schema.TableProtection:
		return subject{kind: EventVolume, id: id}
	case schema.TableClones:
		volumeID, _, _ := strings.Cut(id, "/")
		return subject{kind: EventVolume, id: volumeID}
	case schema.TableTasks:
		return subject{kind: EventOperator, id: id}
	case schema.TableCondemned:
		daemonID, replicaID, _ := strings.Cut(id, "/")
		return subject{kind: EventOperator, id: removalID(replicaID), on: daemonID}
	case schema.TableJobs, schema.TableJobOwners:
		return subject{kind: EventJob, id: id}
	case schema.TableJournal:
		return subject{kind: EventJournal, id: id}
	}
	return subject{}
}
