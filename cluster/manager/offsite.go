package manager

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/volume/manage"
)

const (
	// backupTargetKey names the target that gets etcd's backups.
	backupTargetKey  = "/graven-cluster/backup-target"
	pathBackupTarget = "/v1/backup-target"
)

// offsite has etcd's backups in a target.
type offsite = manage.EtcdBackups

// offsiteIn tells clusters apart by etcd's authority, which a cluster that began with a kit does not inherit, and by
// the generation. The former generation may still run, as beside a rehearsal, and its backups must not expire.
func offsiteIn(target string, file []byte, a authorities, generation int64) offsite {
	cluster := hashOf(a.Etcd.Cert)[:32]
	if generation != 0 {
		cluster += fmt.Sprint("-", generation)
	}
	return offsite{Target: target, File: file, Cluster: cluster}
}

func (r *registry) backupTarget(ctx context.Context) (string, error) {
	got, err := r.Get(ctx, backupTargetKey)
	if err != nil || len(got.Kvs) == 0 {
		return "", err
	}
	return string(got.Kvs[0].Value), nil
}

// BackupTarget returns the target that gets etcd's backups, or "". Unless set is nil, it first changes the target.
func (h *Host) BackupTarget(ctx context.Context, set *string) (string, error) {
	return ask[string](ctx, h, pathBackupTarget, set)
}

func (*service) setBackupTarget(ctx context.Context, etcd *registry, set *string) (string, error) {
	if set == nil {
		return etcd.backupTarget(ctx)
	}
	all, err := etcd.read(ctx)
	if err != nil {
		return "", err
	}
	if *set != "" && all.access.Secrets[Target.Named(*set)].SHA256 == "" {
		const hint = "`graven cluster target add` gives a target to the hosts"
		return "", refuse(hint, "the cluster has no target %.80q", *set)
	}
	_, err = etcd.Put(ctx, backupTargetKey, *set)
	return *set, err
}

// keepOffsite has the leader's manager copy its backups to the target.
func (s *service) keepOffsite(ctx context.Context) {
	var done string // the target and the file
	var failed time.Time
	var failure error
	s.repeat(ctx, "copy etcd's backup to its target", reportPause, func(ctx context.Context) error {
		etcd, _ := s.leading(ctx)
		saved := s.backups()
		if etcd == nil || len(saved) == 0 {
			return nil
		}
		reading, cancel := context.WithTimeout(ctx, etcdTimeout)
		defer cancel()
		target, err := etcd.backupTarget(reading)
		if err != nil || target == "" || done == target+saved[0].File {
			return nil //nolint:nilerr // the rounds tell that etcd fails
		}
		if failure == nil || time.Since(failed) > s.paced(time.Minute) {
			if failure, failed = s.CopyBackup(ctx, saved[0], target), time.Now(); failure == nil {
				done = target + saved[0].File
			}
		}
		return failure
	})
}

// CopyBackup copies a backup of this host to a target, which then keeps as many backups as a host does.
func (h *Host) CopyBackup(ctx context.Context, b Backup, target string) error {
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	file, err := h.readSecret(targetfile.Default.Path(target))
	if err != nil {
		return fmt.Errorf("read the file of target %s: %w", target, err)
	}
	if _, err := h.AuthorityDir(true); err != nil {
		return err
	}
	a, err := h.readAuthorities()
	if err != nil {
		return err
	}
	st, err := h.loadJoined()
	if err != nil {
		return err
	}
	to, name := offsiteIn(target, file, a, st.Generation), filepath.Base(b.File)
	if names, err := to.List(ctx); err != nil || slices.Contains(names, name) {
		return err
	}
	content, err := os.Open(b.File)
	if err != nil {
		return err
	}
	defer content.Close()
	return to.Add(ctx, name, content, keptBackups-1)
}
