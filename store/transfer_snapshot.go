package store

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// The download of a volume's present disk reads a snapshot of its own. The server that sends it holds a
// leased key from before the snapshot is taken. Any server deletes such a snapshot once the key is gone.

// downloadTTL is how long a snapshot outlasts a server that has died during its download.
const downloadTTL = time.Minute

func downloadKey(snapshot string) string { return schema.PrefixIdem + "download/" + snapshot }

// HoldDownload returns the name for the snapshot of a download. The cluster deletes that snapshot soon
// after release is called, or after this server has died.
//
// Errors: ErrUnavailable.
func (s *Store) HoldDownload(ctx context.Context, volumeID string) (snapshot string, release func(), _ error) {
	snapshot = view.DownloadName(volumeID, uuid.NewString()[:8])
	call, cancel := s.db.Deadline(ctx)
	defer cancel()
	lease, _, err := s.etcd.GrantLease(call, downloadTTL) // if it is not used, it expires
	if err != nil {
		return "", nil, err
	}
	tx := s.db.Begin()
	tx.Put(downloadKey(snapshot), schema.NewHeader(), clientv3.WithLease(lease))
	if err := tx.Commit(call); err != nil {
		return "", nil, err
	}
	held, stop := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	go func() {
		defer close(done)
		for wait.Sleep(held, downloadTTL/6) == nil {
			call, cancel := s.db.Deadline(held)
			_, _ = s.etcd.RenewLease(call, lease) // a download that loses its snapshot breaks
			cancel()
		}
		s.etcd.RevokeLease(held, lease)
	}()
	return snapshot, func() { stop(); <-done }, nil
}

// sweepDownloads deletes the snapshots that downloads have left, until ctx ends.
func (s *Store) sweepDownloads(ctx context.Context) error {
	for wait.Sleep(ctx, downloadTTL/2) == nil {
		if err := s.sweepDownloadsOnce(ctx); err != nil && ctx.Err() == nil {
			s.log.Debug("could not delete the snapshot of a download; retrying", "error", err)
		}
	}
	return ctx.Err()
}

func (s *Store) sweepDownloadsOnce(ctx context.Context) (all error) {
	for _, one := range s.view.downloadSnapshots() {
		all = errors.Join(all, s.dropDownload(ctx, one))
	}
	return all
}

// dropDownload creates the job that deletes a snapshot, unless a server holds the snapshot.
func (s *Store) dropDownload(ctx context.Context, of SnapshotOf) error {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	row := txn.Raw(downloadKey(of.Snapshot))
	_, err := s.db.Load(ctx, row)
	if err != nil || row.Exists() {
		return err
	}
	const kind = "delete_snapshot"
	request := json.RawMessage(schema.Encode(map[string]string{"kind": kind, "volume": of.Volume, "snapshot": of.Snapshot}))
	_, err = s.CreateJob(jobs.AsCluster(ctx), CreateJobRequest{
		Kind: kind, Volumes: []string{of.Volume}, Snapshot: of.Snapshot, Request: request, NeedsTaker: true,
		IdempotencyKey: of.Snapshot, // one job for all servers; after a failure, the next when the key has expired
	})
	return err
}

func (v *View) downloadSnapshots() (found []SnapshotOf) {
	v.core.RLock()
	defer v.core.RUnlock()
	for id, row := range v.t.Volumes {
		for i := range row.Snapshots {
			if name := row.Snapshots[i].Name; view.IsDownloadName(id, name) {
				found = append(found, SnapshotOf{Volume: id, Snapshot: name})
			}
		}
	}
	return found
}
